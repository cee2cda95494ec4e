package viewcache

import "sync"

// Shelf keeps one value for each key, from one view to a later one. Whoever takes
// a value owns it, and must find out what has changed since. It is safe for
// concurrent use, and has two generations like a [Cache].
type Shelf struct {
	limit int // of bytes

	mu         sync.Mutex // guards the fields below
	young, old map[uint64]shelved
	bytes      int // of young
}

type shelved struct {
	value any
	bytes int
}

// NewShelf returns an empty shelf that holds about maxBytes at most.
func NewShelf(maxBytes int) *Shelf {
	return &Shelf{limit: maxBytes / 2, young: map[uint64]shelved{}}
}

// Put replaces the value of a key. bytes is the estimated size of the value. The
// shelf may drop a value at any time.
func (s *Shelf) Put(key uint64, value any, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.takeLocked(key)

	bytes += entryOverhead
	if bytes > s.limit {
		return
	}
	if s.bytes+bytes > s.limit {
		s.old = s.young
		s.young = map[uint64]shelved{}
		s.bytes = 0
	}
	s.young[key] = shelved{value, bytes}
	s.bytes += bytes
}

// Get returns the value of a key, or nil. The value stays on the shelf, so it must
// be immutable.
func (s *Shelf) Get(key uint64) any {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, isYoung := s.young[key]; isYoung {
		return e.value
	}
	return s.old[key].value
}

// Take removes the value of a key, and returns it, or nil.
func (s *Shelf) Take(key uint64) any {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.takeLocked(key)
}

func (s *Shelf) takeLocked(key uint64) any {
	e, isYoung := s.young[key]
	if isYoung {
		s.bytes -= e.bytes
	} else {
		e = s.old[key]
	}
	delete(s.young, key)
	delete(s.old, key)
	return e.value
}
