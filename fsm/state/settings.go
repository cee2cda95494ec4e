package state

import (
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/fsmpb"
)

// adminUpdateSettings changes settings of the cluster.
func (t *tx) adminUpdateSettings(c *AdminUpdateSettings) *Result {
	s := t.settings()
	proto.Merge(s, c.Settings)
	for _, ms := range []int64{s.GetEditWindowMs(), s.GetDeleteWindowMs(), s.GetRetentionMs()} {
		if ms != 0 && ms < MinRetention.Milliseconds() {
			return newRefusal(fsmpb.Reason_REASON_INVALID)
		}
	}
	t.put(key(keySettings), s)
	return &Result{}
}

func (r *reader) settings() *Settings {
	s := &Settings{}
	if r.get(key(keySettings), s); s.EditWindowMs == nil {
		s.EditWindowMs = new(EditWindow.Milliseconds())
	}
	return s
}

// Settings returns the settings of the cluster.
func (v *View) Settings() (*Settings, error) {
	s := v.settings()
	return s, v.err
}
