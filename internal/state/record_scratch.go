package state

import "example.com/chat/internal/state/fsmpb"

// scratch is memory that the next entry or command reuses.
type scratch struct {
	entry      fsmpb.Entry
	commands   []decodedCommand
	records    recordMemory
	sinkEvents reusable[fsmpb.SinkEvent]
	effects    reusable[fsmpb.Effect]
}

// maxReused is the number of commands, or of records of a type, for which
// memory is kept.
const maxReused = 1024

// decodeEntry decodes an entry into the memory of the previous one.
func (s *scratch) decodeEntry(data []byte) (*fsmpb.Entry, error) {
	if len(s.entry.Commands) > maxReused {
		s.entry.Commands = nil
	}
	return &s.entry, fsmpb.UnmarshalEntry(data, &s.entry)
}

// recordMemory holds the records that a command reads. A nil recordMemory
// allocates each record.
type recordMemory struct {
	accounts reusable[fsmpb.Account]
	usages   reusable[fsmpb.Usage]
	rooms    reusable[fsmpb.Room]
	members  reusable[fsmpb.Member]
}

// reset makes the memory of all records available again.
func (m *recordMemory) reset() {
	m.accounts.reset()
	m.usages.reset()
	m.rooms.reset()
	m.members.reset()
}

func (m *recordMemory) newAccount() *fsmpb.Account {
	if m == nil {
		return new(fsmpb.Account)
	}
	return m.accounts.next()
}

func (m *recordMemory) newUsage() *fsmpb.Usage {
	if m == nil {
		return new(fsmpb.Usage)
	}
	return m.usages.next()
}

func (m *recordMemory) newRoom() *fsmpb.Room {
	if m == nil {
		return new(fsmpb.Room)
	}
	return m.rooms.next()
}

func (m *recordMemory) newMember() *fsmpb.Member {
	if m == nil {
		return new(fsmpb.Member)
	}
	return m.members.next()
}

// allocate stands in for a method of recordMemory, for a kind that commands
// seldom read.
func allocate[T any](*recordMemory) *T { return new(T) }

// reusable returns the same values again after each reset. They contain old
// data.
type reusable[T any] struct {
	values []*T
	used   int
}

func (r *reusable[T]) next() *T {
	if r.used == len(r.values) {
		r.values = append(r.values, new(T))
	}
	r.used++
	return r.values[r.used-1]
}

func (r *reusable[T]) reset() {
	r.used = 0
	if len(r.values) > maxReused {
		r.values = nil
	}
}
