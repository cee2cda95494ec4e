package state

import (
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// RemovedServers returns the servers that an operator has removed from the
// cluster. The server that was marked first is the first one.
func (v *View) RemovedServers() ([]*fsmpb.RemovedServer, error) {
	return v.removedServers(), v.err
}

// RemovedServers returns [View.RemovedServers] as of the last committed batch.
// Nobody may modify the result. Unlike most methods, it may be called while a
// batch is applied, and does not wait for the disk.
func (s *State) RemovedServers() []*fsmpb.RemovedServer { return *s.removedServers.Load() }

// readRemovedServers runs at the start, and after each write of the record.
func (s *State) readRemovedServers() error {
	r := reader{store: s.db}
	s.removedServers.Store(new(r.removedServers()))
	return r.err
}

func (r *reader) removedServers() []*fsmpb.RemovedServer {
	var rec fsmpb.RemovedServers
	r.get(removedServersKey(), &rec)
	return rec.Servers
}

// removeServers marks servers for removal. A server that already has a mark
// gets a new one.
func (t *tx) removeServers(c *RemoveServers) *Result {
	if r := checkServerIDs(c.ServerIds); r != nil {
		return r
	}
	if !validOperator(c.Operator) {
		return tooLong("operator", MaxOperator)
	}

	servers := t.removedServers()
	for _, id := range c.ServerIds {
		mark := &fsmpb.RemovedServer{ServerId: id, Operator: c.Operator, TimeMs: t.batch.meta.TimeMs}
		servers = append(withoutServer(servers, id), mark)
	}
	t.putRemovedServers(servers[max(0, len(servers)-MaxRemovedServers):])
	return &Result{}
}

// keepServers deletes the marks of servers. Servers without a mark do not
// matter.
func (t *tx) keepServers(c *KeepServers) *Result {
	if r := checkServerIDs(c.ServerIds); r != nil {
		return r
	}

	servers := t.removedServers()
	before := len(servers)
	for _, id := range c.ServerIds {
		servers = withoutServer(servers, id)
	}
	if len(servers) < before {
		t.putRemovedServers(servers)
	}
	return &Result{}
}

func (t *tx) putRemovedServers(servers []*fsmpb.RemovedServer) {
	t.put(removedServersKey(), &fsmpb.RemovedServers{Servers: servers})
	t.batch.removedServersChanged = true
}

func withoutServer(servers []*fsmpb.RemovedServer, id string) []*fsmpb.RemovedServer {
	return slices.DeleteFunc(servers, func(s *fsmpb.RemovedServer) bool { return s.ServerId == id })
}

func checkServerIDs(ids []string) *Result {
	if len(ids) == 0 || len(ids) > MaxRemove {
		return invalidCount("server_ids", MaxRemove)
	}
	for _, id := range ids {
		if !validServerID(id) {
			return invalidSize("a server ID", MaxServerID)
		}
	}
	return nil
}
