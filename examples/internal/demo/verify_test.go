package demo

import (
	"strings"
	"testing"

	"example.com/chat/rpc/client"
)

// TestVerifyViews checks the counts for each kind of fault.
func TestVerifyViews(t *testing.T) {
	m := func(seq uint64, text string) client.Message {
		return client.Message{Seq: seq, Sender: strings.Fields(text)[0], Text: text}
	}
	acked := map[string]client.Receipt{"a 1": {Seq: 1}, "b 1": {Seq: 2}, "a 2": {Seq: 3}}
	good := []client.Message{m(1, "a 1"), m(2, "b 1"), m(3, "a 2")}
	for name, tt := range map[string]struct {
		view []client.Message
		want [3]int // lost, duplicated, disorder
	}{
		"good":                  {good, [3]int{}},
		"lost":                  {good[:2], [3]int{1, 0, 1}},
		"duplicated":            {append(good[:3:3], m(4, "a 1")), [3]int{0, 1, 1}},
		"a gap":                 {[]client.Message{m(1, "a 1"), m(2, "b 1"), m(4, "a 2")}, [3]int{0, 0, 3}},
		"not as the receipt":    {[]client.Message{m(1, "b 1"), m(2, "a 1"), m(3, "a 2")}, [3]int{0, 0, 3}},
		"not as it was sent":    {[]client.Message{m(1, "a 2"), m(2, "b 1"), m(3, "a 1")}, [3]int{0, 0, 4}},
		"nobody acknowledged x": {append(good[:3:3], m(4, "b 2")), [3]int{0, 0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			v := verifyViews(acked, map[string][]client.Message{"one": good, "two": tt.view})
			if got := [3]int{v.lost, v.duplicated, v.disorder}; got != tt.want || (v.err() == nil) != (tt.want == [3]int{}) {
				t.Errorf("got %v, want %v: %v", got, tt.want, v.err())
			}
		})
	}
}
