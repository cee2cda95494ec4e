package nodeinfo

import "time"

// Upgrade says since when all servers of a cluster have supported a feature level.
// It is stored in data directories and in the lease of the bucket.
type Upgrade struct {
	Level   uint32 `json:"level"`
	SinceMS int64  `json:"since_ms"` // in cluster time
}

// SinceFor returns the time, or zero if u is about another level.
func (u Upgrade) SinceFor(level uint32) time.Time {
	if u.Level != level || u.SinceMS <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(u.SinceMS)
}
