package sink

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/chat/internal/state"
)

// maxNamedRooms is the number of rooms of each kind that a finding names.
const maxNamedRooms = 5

// backlog has the events that wait for a sink, and the first rooms whose data
// stays in the state because of them.
type backlog struct {
	state.SinkBacklog
	deleted, expired []uint64
}

func readBacklogs(v *state.View, now time.Time) (backlogs []backlog, err error) {
	waiting, err := v.SinkBacklogs(now.UnixMilli())
	for i := 0; i < len(waiting) && err == nil; i++ {
		b := backlog{SinkBacklog: waiting[i]}
		b.deleted, b.expired, err = v.WaitingRemovals(b.Name, maxNamedRooms+1)
		backlogs = append(backlogs, b)
	}
	return backlogs, err
}

// describeRemovals returns the end of a finding, which says what data waits for a
// sink. It is empty if there is no such data.
func describeRemovals(backlogs []backlog, sink string) string {
	i := slices.IndexFunc(backlogs, func(b backlog) bool { return b.Name == sink })
	if i < 0 {
		return ""
	}

	var parts []string
	if rooms := backlogs[i].deleted; len(rooms) > 0 {
		parts = append(parts, "the deleted rooms "+listRooms(rooms))
	}
	if rooms := backlogs[i].expired; len(rooms) > 0 {
		parts = append(parts, "the expired messages of the rooms "+listRooms(rooms))
	}
	if len(parts) == 0 {
		return ""
	}
	return "; until the sink continues, the cluster stores " + strings.Join(parts, ", and ")
}

func listRooms(rooms []uint64) string {
	var ids []string
	for _, room := range rooms[:min(len(rooms), maxNamedRooms)] {
		ids = append(ids, fmt.Sprint("r", room))
	}
	if len(rooms) > maxNamedRooms {
		ids = append(ids, "...")
	}
	return strings.Join(ids, ", ")
}
