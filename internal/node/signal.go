package node

// Presence says whether an account is connected. An account with several
// connections has the highest of their values.
type Presence uint8

const (
	Offline Presence = iota
	Away
	Online
)

// Signal is a notice of an account to the connected members of a room, such as
// "typing".
type Signal struct {
	Room uint64
	// the room whose members receive the signal: the parent of a thread, and
	// otherwise Room
	Parent  uint64
	Account uint64
	Name    string
	Data    []byte
}

// SignalFrame is a part of the stream of signals from one node to another.
type SignalFrame struct {
	// Presences has the accounts whose presence on the sending node has
	// changed. At the start of a stream, all are offline.
	Presences map[uint64]Presence
	Signals   []Signal
	Applied   uint64 // index of the last command that the sending node has applied
}
