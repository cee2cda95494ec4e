package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.com/chat/internal/base/chaterr"
)

// checkViews compares everything that users and operators can read with the
// model.
func (m *model) checkViews(h *harness) {
	h.t.Helper()
	h.checkUsage()

	v := h.newView()
	if got := removedServers(h); !slices.Equal(got, m.removed) {
		h.t.Fatalf("the removed servers are %q, want %q", got, m.removed)
	}
	if got := h.state.BackupWindow(); got.Duration.Milliseconds() != m.window.ms || got.Revision != m.window.changes {
		h.t.Fatalf("the backup window is %+v, want %+v", got, m.window)
	}
	if got, _, err := v.BucketGeneration(); got != m.bucketGeneration || err != nil {
		h.t.Fatalf("the generation of the bucket is %q, %v, want %q", got, err, m.bucketGeneration)
	}
	if got, _, err := v.BackupKey(); got != m.backupKey || err != nil {
		h.t.Fatalf("the backup key is %q, %v, want %q", got, err, m.backupKey)
	}

	m.checkAccounts(h, v)
	m.checkSinks(h, v)
	m.checkFiles(h, v)
	m.checkStreams(h, v)
	m.checkVersions(h, v)
	m.checkReaders(h, v)
	m.checkRestrictions(h, v)

	for id, room := range m.rooms {
		if room.parent != nil {
			m.checkThread(h, v, id)
			continue
		}

		var want, got []string
		owners := 0
		for account, member := range room.members {
			r, err := v.VisibleRoom(account, id)
			if !room.isVisible(account) {
				if !errors.Is(err, chaterr.ErrNoSuchRoom) {
					h.t.Fatalf("room %d for account %d: %v", id, account, err)
				}
				continue
			}
			if err != nil || r.Role != member.role || r.Name != room.name || r.Key != room.key ||
				r.Topic != room.topic || r.AvatarFromHost != room.avatarFromHost || r.LastSeq != uint64(len(room.messages)) {
				h.t.Fatalf("room %d for account %d: %+v, %v, want role %v and %+v", id, account, r, err, member.role, room)
			}

			if member.role < RoleReader {
				continue
			}
			if member.role == RoleOwner {
				owners++
			}
			want = append(want, fmt.Sprintf("%06d %v", account, member.role))
			m.checkMember(h, v, account, r)
		}
		if room.deleted { // cleanRoom removes the rest
			continue
		}

		slices.Sort(want)
		if _, err := v.Members(id, 0, 0, 1<<20, func(x Member) bool {
			got = append(got, fmt.Sprintf("%06d %v", x.Account, x.Role))
			return true
		}); err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("room %d has the members %v, %v, want %v", id, got, err, want)
		}
		if rec := v.room(id); rec.Members != uint64(len(want)) {
			h.t.Fatalf("room %d counts %d members, want %d", id, rec.Members, len(want))
		}
		if owners > 1 {
			h.t.Fatalf("room %d has %d owners", id, owners)
		}
		m.checkRoles(h, v, id)
	}
}

// checkMember compares the counts, the settings and the messages of a room or
// thread that an account can read.
func (m *model) checkMember(h *harness, v *View, account uint64, r Room) {
	h.t.Helper()
	id := r.ID
	room := m.rooms[r.ID]
	member := room.member(account)
	if m.accounts[account].deleted { // cleanAccount has removed its lists
		return
	}

	var unread, mentions uint64
	for i, msg := range room.messages {
		seq := uint64(i + 1)
		isUnread := seq > member.read || (slices.Contains(member.added, seq) && msg.notifies(account))
		canRead := seq >= room.first && !msg.deleted && !member.hidden[seq] && !m.accounts[account].blocks[msg.sender]
		if isUnread && canRead && !msg.silent && msg.sender != account {
			unread++
			if msg.notifies(account) {
				mentions++
			}
		}
	}
	unread = min(unread, MaxUnread)
	mentions = min(mentions, MaxUnread)

	if r.ReadSeq != member.read || r.Unread != unread || r.UnreadMentions != mentions {
		h.t.Fatalf("account %d has read room %d to %d, %d unread, %d mentions, want %d, %d, %d",
			account, id, r.ReadSeq, r.Unread, r.UnreadMentions, member.read, unread, mentions)
	}
	m.checkMessages(h, v, account, id, r.LastMessage)
	if r.Settings.GetLevel() != member.level || r.Settings.GetMarkedUnread() != member.marked {
		h.t.Fatalf("account %d has the settings %v for room %d, want %+v", account, r.Settings, id, member)
	}
}

// checkRoles checks the lists of the accounts with each role in a room.
func (m *model) checkRoles(h *harness, v *View, id uint64) {
	h.t.Helper()
	for role := RoleBanned; role <= RoleOwner; role++ {
		var want, got []uint64
		for account, member := range m.rooms[id].members {
			isGone := role < RoleReader && m.accounts[account].deleted
			if member.role == role && role != RoleNone && !isGone {
				want = append(want, account)
			}
		}
		slices.Sort(want)
		_, err := v.Members(id, 0, role, 1<<20, func(x Member) bool {
			got = append(got, x.Account)
			return true
		})
		if err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("room %d has %v with role %v, %v, want %v", id, got, role, err, want)
		}
	}
}

// checkMessages compares the messages that an account can read in a room, with
// each filter. last is the last one in the list of rooms.
func (m *model) checkMessages(h *harness, v *View, account, id uint64, last *Message) {
	h.t.Helper()
	room := m.rooms[id]
	lastSeq := uint64(0)
	if last != nil {
		lastSeq = last.Seq
	}

	for filter := AllMessages; filter <= MessagesWithMention; filter++ {
		var want, got []string
		for i, msg := range room.messages {
			matches := []bool{true, msg.pinned, msg.hasFile, !msg.silent && slices.Contains(msg.mentions, account)}[filter]
			isHidden := room.members[account].hidden[uint64(i+1)] || m.accounts[account].blocks[msg.sender]
			if !matches || uint64(i+1) < room.first || isHidden {
				continue
			}

			var mentions []string
			for _, a := range msg.mentions {
				if name := m.accounts[a].name; name != "" {
					mentions = append(mentions, name)
				}
			}
			line := fmt.Sprint(i+1, m.sender(&msg).name, msg.sender == 0, msg.typ, msg.text, msg.data, msg.revision,
				msg.deleted, msg.replyTo, mentions, msg.everyone, msg.silent, msg.stream, msg.choices)
			for _, key := range []string{"key0", "key1", "key2"} {
				if accounts := msg.reactions[key]; len(accounts) > 0 {
					line += fmt.Sprint(" ", key, len(accounts), slices.Contains(accounts, account))
				}
			}
			want = append(want, fmt.Sprint(line, " ", msg.thread, m.countReplies(msg.thread)))
		}

		if _, err := v.Messages(account, id, 1, uint64(len(room.messages)), filter, false, len(room.messages), func(msg Message) bool {
			line := fmt.Sprint(msg.Seq, msg.Sender, msg.System, msg.Type, msg.Text, msg.Data, msg.Revision,
				msg.DeleteTimeMS != 0, msg.ReplyTo, msg.Mentions, msg.MentionsEveryone, msg.Silent, msg.StreamState, msg.Choices)
			slices.SortFunc(msg.Reactions, func(a, b *Reaction) int { return strings.Compare(a.Key, b.Key) })
			for _, r := range msg.Reactions {
				line += fmt.Sprint(" ", r.Key, r.Count, slices.Contains(msg.OwnReactions, r.Key))
			}
			got = append(got, fmt.Sprint(line, " ", msg.Thread, msg.ThreadReplies))
			if msg.Seq > lastSeq {
				h.t.Fatalf("the last message of room %d for account %d is %d, want %d or higher", id, account, lastSeq, msg.Seq)
			}
			return true
		}); err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("room %d for account %d has the messages %q, %v, want %q (filter %d)", id, account, got, err, want, filter)
		}
	}
}
