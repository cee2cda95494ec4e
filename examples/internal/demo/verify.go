package demo

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.com/chat/rpc/client"
)

// maxFaults is the number of faults that a verifyResult describes.
const maxFaults = 10

// verifyResult contains the number of faults by kind, and descriptions of the
// first ones.
type verifyResult struct {
	lost, duplicated, disorder int
	faults                     []string
}

func (v *verifyResult) addFault(count *int, format string, args ...any) {
	*count++
	if len(v.faults) < maxFaults {
		v.faults = append(v.faults, fmt.Sprintf(format, args...))
	}
}

func (v *verifyResult) err() error {
	if v.lost+v.duplicated+v.disorder == 0 {
		return nil
	}
	return errors.New(strings.Join(v.faults, "\n"))
}

// verifyViews compares the receipts of the acknowledged messages, by text, with
// several views of the room. Each view must contain every acknowledged message
// once, with the sequence number of its receipt. Sequence numbers must have no
// gaps, the messages of each sender must be in the order of sending, and all
// views must be equal.
func verifyViews(acked map[string]client.Receipt, views map[string][]client.Message) (v verifyResult) {
	var first string
	for name, view := range views {
		verifyView(&v, name, acked, view)
		if first == "" {
			first = name
			continue
		}
		for i := range min(len(view), len(views[first])) {
			if a, b := views[first][i], view[i]; a.Seq != b.Seq || a.Sender != b.Sender || a.Text != b.Text || !a.Time.Equal(b.Time) {
				v.addFault(&v.disorder, "message %d is %q in the view of %s, but %q in that of %s", i+1, a.Text, first, b.Text, name)
				break
			}
		}
		if len(view) != len(views[first]) {
			v.addFault(&v.disorder, "the view of %s has %d messages, but that of %s has %d", first, len(views[first]), name, len(view))
		}
	}
	slices.Sort(v.faults)
	return v
}

func verifyView(v *verifyResult, name string, acked map[string]client.Receipt, view []client.Message) {
	seen := map[string]bool{}
	last := map[string]int{} // by sender
	for i, m := range view {
		if seen[m.Text] {
			v.addFault(&v.duplicated, "the view of %s contains %q twice", name, m.Text)
			continue
		}
		seen[m.Text] = true
		if m.Seq != uint64(i+1) {
			v.addFault(&v.disorder, "the view of %s has sequence number %d at position %d", name, m.Seq, i+1)
		}
		if r, ok := acked[m.Text]; ok && r.Seq != m.Seq {
			v.addFault(&v.disorder, "the view of %s has %q with sequence number %d, but the receipt has %d", name, m.Text, m.Seq, r.Seq)
		}
		if n := messageNumber(m.Text); n <= last[m.Sender] {
			v.addFault(&v.disorder, "the view of %s has %q after message %d of the same sender", name, m.Text, last[m.Sender])
		} else {
			last[m.Sender] = n
		}
	}
	for text := range acked {
		if !seen[text] {
			v.addFault(&v.lost, "the view of %s lacks the acknowledged message %q", name, text)
		}
	}
}

// messageText returns the text of the n-th message of a sender. messageNumber
// returns n.
func messageText(sender string, n int) string { return fmt.Sprintf("%s %d", sender, n) }

func messageNumber(text string) (n int) {
	_, _ = fmt.Sscanf(text[strings.LastIndexByte(text, ' ')+1:], "%d", &n) // 0 for any other text
	return n
}
