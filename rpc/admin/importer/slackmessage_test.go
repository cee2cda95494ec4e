package importer

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func TestConvertMessage_Content(t *testing.T) {
	const section = `{"type":"section","text":{"type":"mrkdwn","text":"*v2* is live"}}`
	const richText = `{"type":"rich_text","elements":[{"elements":[{"type":"text","text":"rich"}]}]}`
	const preview = `{"from_url":"https://a.example","title":"A"}`
	for _, tt := range []struct {
		fields, want string
		hasNote      bool
	}{
		{`"text":"*Deploy* at 5","blocks":[` + richText + `]`, "**Deploy** at 5", false},
		{`"text":"","blocks":[` + richText + `]`, "rich", false},
		{`"bot_id":"B1","text":"This content can't be displayed.","blocks":[` + section + `]`, "**v2** is live", true},
		{`"bot_id":"B1","text":"instead","blocks":[{"type":"hologram"}]`, "instead", true},
		{`"text":"Build failed","attachments":[{"title":"Tests","fields":[{"title":"Failed","value":2}]}]`,
			"Build failed\n\n**Tests**\n**Failed**: 2", true},
		{`"text":"<https://a.example>","attachments":[` + preview + `]`, "https://a.example", false},
		{`"attachments":[` + preview + `]`, "**A**", true},
		{`"text":"see","attachments":[{"is_share":true,"from_url":"https://a.example","author_name":"Ada","text":"hi"}]`,
			"see\n\n> Ada\n> hi", true},
	} {
		r := new(slackExport).convertMessage([]byte(`{"ts":"1.2",` + tt.fields + `}`))
		if got := r.message.GetText(); got != tt.want || (r.note != "") != tt.hasNote {
			t.Errorf("%s: got %q with the note %q, want %q", tt.fields, got, r.note, tt.want)
		}
	}
}

func TestDescribeRoom_Topic(t *testing.T) {
	c := &slackChannel{ID: "C1", Name: "all"}
	c.Topic.Value = "Q&amp;A :tada: <https://a.example>"
	assert.Equal(t, "Q&A 🎉 https://a.example", new(slackExport).describeRoom("channels.json", c, place{}).topic)
}

// The text of a mention must name its account by the rule of the clients.
func TestImport_SlackMentions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := chattest.Start(t, 1).Leader()
		must.Get(importText(t, n.Admin(), `{"user":"id3","display_name":"Dr. Cy"}`+"\n"+roomLines(`"room":"a"`, "1", "id3"), Options{}))

		export := pack(t, "users.json", `[{"id":"U1","name":"ada"},
			{"id":"U2","name":"bstone","profile":{"real_name":"Ben Stone"}},
			{"id":"U3","name":"cy","profile":{"real_name":"Cy Young"}},
			{"id":"U4","name":"ben2","profile":{"real_name":"Ben Stone"}}]`,
			"channels.json", "[]",
			"groups.json", `[{"id":"G1","name":"team","members":["U1","U2","U3","U4"]}]`,
			"team/1996-03-01.json", `[{"ts":"825674400.1","user":"U1","text":"ask <@U2>, *<@U3>*, <@U4>, <@U1>s or <@U9|zoe>"}]`)
		must.Get(importText(t, n.Admin(), export, Options{Users: map[string]string{"bstone": "id2", "cy": "id3"}}))

		var messages []client.Message
		for m, err := range n.Admin().History(t.Context(), client.ToKey("slack:G1"), client.Query{}) {
			messages = append(messages, must.Get(m, err))
		}
		assert.Equal(t, 1, len(messages))
		assert.Equal(t, "ask @Ben Stone, **@Dr. Cy**, @ben2, @ada\u2060s or @zoe", messages[0].Text)
		assert.Equal(t, []string{"ada", "ben2", "id2", "id3"}, slices.Sorted(slices.Values(messages[0].Mentions)))
	})
}
