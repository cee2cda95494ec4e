package admin

import (
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestPackageComment expects each method in the list by task, because go doc
// omits the embedded ones.
func TestPackageComment(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "admin.go", nil, parser.ParseComments)
	assert.NoError(t, err)

	for m := range reflect.TypeFor[*Client]().Methods() {
		isListed := regexp.MustCompile(`\b` + m.Name + `\b`).MatchString(file.Doc.Text())
		assert.True(t, isListed || m.Name == "Close", "the package comment lacks %s", m.Name)
	}
}
