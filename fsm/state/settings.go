package state

import (
	"cmp"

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
	if s.GetQuotaBytes() < 0 {
		return newRefusal(fsmpb.Reason_REASON_INVALID)
	}
	t.put(key(keySettings), s)
	t.batch.quota = nil
	return &Result{}
}

func (r *reader) settings() *Settings {
	s := &Settings{}
	if r.get(key(keySettings), s); s.EditWindowMs == nil {
		s.EditWindowMs = new(EditWindow.Milliseconds())
	}
	if s.QuotaBytes == nil {
		s.QuotaBytes = new(int64(DefaultQuota))
	}
	return s
}

// retentionMS returns the age at which the messages of a room with these rules
// expire, or 0 if they do not. The retention of the cluster is an upper limit.
// The limit applies here and not when the rules are set, so that a lower limit
// reaches the existing rooms.
func retentionMS(rules *Rules, s *Settings) int64 {
	limit, own := s.GetRetentionMs(), rules.GetRetentionMs()
	switch {
	case rules == nil || rules.RetentionMs == nil:
		return limit
	case limit == 0 || s.GetLongerRetentionAllowed():
		return own
	default:
		return min(cmp.Or(own, limit), limit)
	}
}

// Settings returns the settings of the cluster.
func (v *View) Settings() (*Settings, error) {
	s := v.settings()
	return s, v.err
}
