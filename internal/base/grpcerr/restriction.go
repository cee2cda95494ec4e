package grpcerr

import (
	"time"

	"example.com/chat/internal/base/chaterr"
)

// restrictionMetadata returns the metadata for a mute or a ban. Its values may
// be empty, but it has all keys, by which a client recognizes it.
func restrictionMetadata(e *chaterr.RestrictionError) map[string]string {
	endTime := ""
	if !e.EndTime.IsZero() {
		endTime = e.EndTime.UTC().Format(time.RFC3339Nano)
	}
	return map[string]string{"end_time": endTime, "reason": e.Reason, "room_id": e.RoomID}
}

// RestrictionOf returns the mute or the ban that has caused a status error, or
// nil.
func RestrictionOf(err error) *chaterr.RestrictionError {
	metadata := Metadata(err)
	endTime, isRestriction := metadata["end_time"]
	if !isRestriction {
		return nil
	}

	e := &chaterr.RestrictionError{Err: err, RoomID: metadata["room_id"], Reason: metadata["reason"]}
	e.EndTime, _ = time.Parse(time.RFC3339Nano, endTime) // zero if it is empty
	return e
}
