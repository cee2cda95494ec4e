package text

import (
	"fmt"
	"runtime/debug"
	"sync"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"
)

// rulesVersion must grow with each change of this package that gives a text
// other keys. TestVersion notices most such changes.
const rulesVersion = 1

// Version identifies the rules and the Unicode tables of [AppendWords] and
// [Keys]. Stored keys of another version must not be used.
func Version() string { return version() }

var version = sync.OnceValue(func() string {
	graphemes := "" // that module does not export the version of its tables
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if m.Path == "github.com/clipperhouse/uax29/v2" {
				graphemes = m.Version
			}
		}
	}
	return fmt.Sprintf("%d %s %s %s %s %s",
		rulesVersion, unicode.Version, norm.Version, cases.UnicodeVersion, width.UnicodeVersion, graphemes)
})
