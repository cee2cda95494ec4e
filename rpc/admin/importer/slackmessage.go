package importer

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/shortcode"
	"example.com/chat/rpc/internal/slack"
)

// slackMessage is an element of the file of a day.
type slackMessage struct {
	TS, Subtype    string
	ThreadTS       string `json:"thread_ts"`
	User, Username string
	BotID          string   `json:"bot_id"`
	PinnedTo       []string `json:"pinned_to"`
	Edited         struct{ TS string }
	Comment        struct{ User string }
	Files          []slackFile
	File           slackFile // before 2018
	Text           string
	Mrkdwn         any
	Blocks         []any
	Attachments    []any
	Reactions      []struct {
		Name  string
		Users []string
	}
}

// slackFile refers to a file, which stays at Slack. Its other addresses contain
// a token with which every reader could download all files of the workspace.
type slackFile struct {
	Permalink, Name, Mimetype string
	Size                      uint64
}

// slackNotice matches the subtypes of the lines that Slack itself writes into a
// channel, and of its records of edits and deletions.
var slackNotice = regexp.MustCompile(
	`^((channel|group)_|bot_(add|remove)$|(un)?pinned_item$|message_(changed|deleted)$)`)

// These are limits of raftchat.v1.SendRequest.
const (
	maxMentions    = 50
	maxAttachments = 10
)

// convertMessage returns the record for the JSON of a message.
func (e *slackExport) convertMessage(text []byte) (rec record) {
	var s slackMessage
	if err := json.Unmarshal(text, &s); err != nil || parseSlackTime(s.TS).IsZero() {
		return record{note: "not a Slack message with a ts; correct or remove it", kind: rejected}
	}
	if slackNotice.MatchString(s.Subtype) {
		return record{note: "a Slack notice, such as that a user has joined", kind: empty}
	}

	m := &adminpb.ImportedMessage{
		Id:         s.TS,
		CreateTime: timestamppb.New(parseSlackTime(s.TS)),
		Pinned:     len(s.PinnedTo) > 0,
		Sender:     e.name(cmp.Or(s.User, s.Comment.User, s.BotID, "USLACKBOT")),
	}
	if s.User == "" && s.BotID != "" {
		rec.user = m.Sender
		rec.displayName = s.Username
	}
	if s.ThreadTS != s.TS {
		m.ThreadRoot = s.ThreadTS
	}
	if edited := parseSlackTime(s.Edited.TS); !edited.IsZero() {
		// Slack rounds the time of an edit down to a second.
		later := slices.MaxFunc([]time.Time{edited, m.CreateTime.AsTime()}, time.Time.Compare)
		m.UpdateTime = timestamppb.New(later)
	}

	var hasCard bool
	m.Text, m.Mentions, hasCard = e.convertContent(&s)
	if hasCard {
		rec.note = "a card is imported as its texts and links, without its layout and controls"
		rec.kind = cleaned
	}

	for _, f := range append(s.Files, s.File) {
		switch {
		case f.Permalink == "":
		case len(m.Attachments) == maxAttachments:
			m.Text += "\n" + f.Permalink
		default:
			m.Attachments = append(m.Attachments,
				&chatpb.Attachment{Uri: f.Permalink, Name: f.Name, MediaType: f.Mimetype, SizeBytes: f.Size})
		}
	}

	for _, r := range s.Reactions {
		name, _, _ := strings.Cut(r.Name, "::") // a skin tone follows
		for i, id := range r.Users {
			r.Users[i] = e.name(id)
		}
		key := shortcode.Emoji(":" + name + ":")
		m.Reactions = append(m.Reactions, &adminpb.ImportedReaction{Key: key, Users: r.Users})
	}

	if hasCard && m.Text == "" && len(m.Attachments) == 0 {
		return record{note: "the message has only a card without texts or links; add a text to it", kind: rejected}
	}
	rec.message = m
	return rec
}

// convertContent returns the Markdown of a message and the mentioned users. A
// card is an attachment, or a block that is more than formatted text.
func (e *slackExport) convertContent(s *slackMessage) (text string, mentions []string, hasCard bool) {
	if s.Text != "" { // otherwise, a preview is all that the message has
		s.Attachments = slices.DeleteFunc(s.Attachments, isLinkPreview)
	}
	hasLayout := slices.ContainsFunc(s.Blocks, isLayoutBlock)
	if s.Text != "" && s.BotID == "" && !hasLayout {
		s.Blocks = nil // the text has all that the user has typed
	}

	owners := map[string]string{} // the user for each label in this message
	mention := func(id string) string {
		user := e.name(id)
		if len(mentions) < maxMentions && !slices.Contains(mentions, user) {
			mentions = append(mentions, user)
		}

		label := e.labels[user] // empty if the export does not list the user
		if other := owners[label.usual]; other != "" && other != user {
			return label.distinct
		}
		owners[label.usual] = user
		return label.usual
	}

	text = slack.Converter{User: mention, Channel: e.listedName}.Message(slack.Object{
		"text":        s.Text,
		"mrkdwn":      s.Mrkdwn,
		"blocks":      s.Blocks,
		"attachments": s.Attachments,
	})
	return text, mentions, hasLayout || len(s.Attachments) > 0
}

// isLinkPreview reports whether Slack has added an attachment for a link. A
// forwarded message also has an address, but the text has no link to it.
func isLinkPreview(attachment any) bool {
	a, _ := attachment.(map[string]any)
	isForLink := a["from_url"] != nil || a["original_url"] != nil || a["is_app_unfurl"] == true
	return isForLink && a["is_share"] != true
}

func isLayoutBlock(block any) bool {
	b, _ := block.(map[string]any)
	return b["type"] != "rich_text"
}

// parseSlackTime parses seconds since 1970, such as "1456826400.000002". It
// returns the zero time for any other text.
func parseSlackTime(ts string) time.Time {
	d, err := time.ParseDuration(ts + "s")
	if err != nil || d <= 0 {
		return time.Time{}
	}
	return time.Unix(0, 0).Add(d)
}
