package browsertest

import "testing"

// TestSizes checks the sizes in the table of components.md.
func TestSizes(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	room.fill(40, ann)

	all := room.tag() + room.appTag() + `<chat-room-list></chat-room-list>`
	tab := ann.open(`<div id="high">`+all+`</div><div id="low">`+all+`</div><div id="auto">`+all+
		`<chat-unread room="none"></chat-unread><chat-admin></chat-admin></div>`, pageOptions{css: `
	  body { display: block } #high { height: 777px } #low { height: 400px }`})
	tab.sees("#auto chat-app >>> .message", "message 40")

	for parent, want := range map[string]string{"high": "560,777,777", "low": "560,400,400", "auto": "560,560,560"} {
		elements := `[...$("#` + parent + `").children].slice(0, 3)`
		tab.expect(elements+`.map((e) => e.offsetHeight).join()`, want)
		tab.expect(elements+`.map((e) => e.shadowRoot.querySelector(".frame").offsetHeight).join()`, want)
	}
	tab.expect(`$("chat-unread").offsetWidth`, "0")
	tab.waitFor(`$("chat-admin").offsetHeight > 0 && $("chat-admin").offsetHeight === $("chat-admin").scrollHeight`)
}
