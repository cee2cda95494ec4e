package demo

import _ "embed" // for the photo

// photo shows the Falcon 9 with DSCOVR before its launch. SpaceX has released
// it into the public domain:
// https://www.flickr.com/photos/spacexphotos/16511594820. This is a smaller
// copy of rocket.jpg in the sample data of scikit-image.
//
//go:embed launch.jpg
var photo []byte

const photoWidth, photoHeight = 640, 427

// displayNames has the users of the web page.
var displayNames = map[string]string{
	"alice": "Alice Moreau",
	"bob":   "Bob Tanaka",
	"carol": "Carol Okafor",
	"dave":  "Dave Lindgren",
}

// The names of a public room and of a private room.
const (
	launch = "launch"
	notes  = "release-notes"
)

// topics has the public rooms.
var topics = map[string]string{
	launch:    "Version 2.0 ships on Monday",
	"design":  "Drafts and feedback",
	"kitchen": "Mostly cake",
}

// line is a message of the conversations that exist when the web page opens.
type line struct {
	place        string // name of a room, or of the recipient
	sender, text string
	replyTo      uint64 // number of the message that this message replies to
	threadOf     uint64 // number of the message that begins the thread
	mentions     string // name of a user
	reactions    []reaction
	hasPhoto     bool
	pinned       bool
}

type reaction struct{ key, user string }

var lines = []line{
	{
		place:  launch,
		sender: "carol",
		pinned: true,
		text: "Good morning! **Version 2.0 ships on Monday at 10:00.** This is where we stand:\n\n" +
			"| Task | Owner | State |\n|---|---|---|\n" +
			"| Load test | Dave | ✅ done |\n| Release notes | Alice | in review |\n| Blog post | Carol | needs a photo |",
	},
	{
		place:     launch,
		sender:    "alice",
		mentions:  "bob",
		reactions: []reaction{{"👍", "bob"}},
		text: "@bob, can you read the notes today? Two things are still missing:\n\n" +
			"- the upgrade from 1.x\n- what happens when a server *fails*",
	},
	{
		place:  launch,
		sender: "bob",
		text: "The shop announces it with this call. What if a server fails just then?\n\n" +
			"```go\nd := client.Draft{Text: \"2.0!\"}\nreturn shop.Send(ctx, all, d)\n```",
	},
	{
		place:     launch,
		sender:    "carol",
		text:      "I have found the photo for the blog post.",
		hasPhoto:  true,
		reactions: []reaction{{"🚀", "alice"}, {"🚀", "bob"}, {"🚀", "dave"}, {"😍", "dave"}},
	},
	{
		place:     launch,
		sender:    "alice",
		replyTo:   3,
		reactions: []reaction{{"👀", "bob"}},
		text:      "Another one takes over, and it arrives **exactly once**. Try the red button.",
	},
	{place: launch, threadOf: 5, sender: "carol", text: "How long does that take?"},
	{place: launch, threadOf: 5, sender: "alice", text: "About 0.1 s, or a second if it freezes. `Send` waits."},
	{
		place:     launch,
		threadOf:  5,
		sender:    "dave",
		text:      "I have tried it all night, and no message was lost.",
		reactions: []reaction{{"🎉", "carol"}, {"🎉", "alice"}},
	},
	{place: "kitchen", sender: "dave", text: "There is cake."},
	{place: "kitchen", sender: "carol", text: "There was.", reactions: []reaction{{"😢", "bob"}}},
	{place: "design", sender: "dave", text: "@alice, the dark colors are ready for a look.", mentions: "alice"},
	{place: notes, sender: "alice", text: "The draft is in this room. Please add what is missing."},
	{place: "alice", sender: "carol", text: "Lunch at noon?"},
	{place: "bob", sender: "alice", text: "Have you seen my invitation to #" + notes + "?"},
}
