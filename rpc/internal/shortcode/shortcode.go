// Package shortcode knows the names that Slack has for emoji.
package shortcode

import (
	"cmp"
	"sync"

	"go.mau.fi/util/emojishortcodes"
	"go.mau.fi/util/variationselector"
)

// Emoji returns the emoji for a name such as ":tada:", or else the name.
func Emoji(name string) string { return cmp.Or(emojiByName()[name], name) }

var emojiByName = sync.OnceValue(func() map[string]string {
	byName := map[string]string{":thumbsup:": "👍", ":thumbsdown:": "👎", ":simple_smile:": "🙂"}
	for e, name := range emojishortcodes.GetMap() {
		// If two emoji have one name, the choice must not depend on the order.
		byName[":"+name+":"] = max(byName[":"+name+":"], variationselector.FullyQualify(e))
	}
	return byName
})
