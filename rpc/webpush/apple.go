package webpush

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// tokenBytesPerEntry is the number of bytes of push tokens that count as one
// notification toward maxRemembered.
const tokenBytesPerEntry = 200

// isAppleToken reports whether a push token belongs to Apple's service, which
// Safari and all browsers of iOS use.
func isAppleToken(token string) bool {
	var sub subscription
	if json.Unmarshal([]byte(token), &sub) != nil {
		return false
	}
	endpoint, err := url.Parse(sub.Endpoint)
	return err == nil && strings.HasSuffix(endpoint.Hostname(), appleService)
}

// isFor reports whether the device with a push token gets n. Safari shows a
// notification for each push message. So it gets only news, and deletions, whose
// text must leave the screen.
func (n *notification) isFor(token string) bool {
	return n.Action == actionShow || n.IsDeletion || !isAppleToken(token)
}

// leftover is a notification that only Apple's devices still show, usually
// because its message was read elsewhere. [chat.Node.Recipients] omits the
// readers of a message when it is deleted, so the Sender must remember them.
type leftover struct {
	seq    uint64
	tokens []string
	size   int // its share of devices.size
}

// addLeftover records which devices of a user keep the notification shown,
// because they do not get the push message closing.
func (d *devices) addLeftover(user string, shown, closing *notification) {
	tokens := slices.DeleteFunc(slices.Clone(closing.tokens), closing.isFor)
	isInvitation := shown.FirstSeq == 0
	if len(tokens) == 0 || isInvitation {
		return
	}

	if d.leftovers[shown.Tag] == nil {
		d.leftovers[shown.Tag] = map[string]leftover{}
	}
	size := 1 + len(strings.Join(tokens, ""))/tokenBytesPerEntry
	d.leftovers[shown.Tag][user] = leftover{seq: shown.FirstSeq, tokens: tokens, size: size}
	d.size += size
}

// removeLeftover forgets the leftover of a user in a room or thread, if any.
func (d *devices) removeLeftover(user, tag string) {
	d.size -= d.leftovers[tag][user].size
	delete(d.leftovers[tag], user)
	if len(d.leftovers[tag]) == 0 {
		delete(d.leftovers, tag)
	}
}

// findDeletedLeftovers returns, by user, the push messages that close the
// leftovers whose messages an event deletes. The expiry of a message does not
// count, because each pause in a room with a retention would then end with a
// needless notification.
func (d *devices) findDeletedLeftovers(e chat.Event) map[string]notification {
	if !deletesMessage(e) && !deletesRoom(e) {
		return nil
	}

	found := map[string]notification{}
	for user, l := range d.leftovers[e.RoomID] {
		if deletesRoom(e) || l.seq == e.Message.Seq {
			found[user] = notification{
				Action:         actionClose,
				Tag:            e.RoomID,
				FirstSeq:       1,
				LastSeq:        l.seq,
				IsDeletion:     true,
				tokens:         l.tokens,
				closesLeftover: true,
			}
		}
	}
	return found
}

func deletesMessage(e chat.Event) bool {
	return e.Kind == client.MessageChanged && !e.Message.DeleteTime.IsZero()
}

func deletesRoom(e chat.Event) bool { return !e.Room.DeleteTime.IsZero() }
