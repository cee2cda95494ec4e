package namecache

import (
	"iter"
	"slices"
	"sort"
	"strings"
)

// Entry is what a search needs to know about an account or a room.
type Entry struct {
	ID   uint64
	Name string

	// These fields have the names in the form that the search compares.
	FoldedName, FoldedDisplayName string

	Flags Flags
}

// Flags are the properties by which searches omit entries, or prefer them.
type Flags uint8

// The first two flags are for accounts, and the others for rooms.
const (
	Disabled Flags = 1 << iota
	Guest
	Public
	Keyed
)

// Has reports whether any of some flags is set.
func (f Flags) Has(some Flags) bool { return f&some != 0 }

// Block has the entries for a range of IDs, sorted by name. It never changes.
//
// All names are in one text, which [strings.Index] reads at gigabytes per second,
// and in which the garbage collector finds no pointers.
type Block struct {
	// Next is the number of the next block that can have entries. IDs can have
	// large gaps.
	Next uint64

	firstID uint64
	text    string
	lines   []line
}

// line locates an entry in the text, where it has three parts: the name, the
// folded name unless that is the same, and the folded display name.
type line struct {
	start                  uint32 // in the text
	foldedStart, foldedEnd uint16 // of the folded name, from start
	id                     uint16 // from firstID
	nameSize               uint8
	flags                  Flags
}

// NewBlock sorts entries, and copies them into a block. Their IDs must be less
// than 65,536 above firstID, and their names have at most 255 bytes.
func NewBlock(firstID, next uint64, entries []Entry) *Block {
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })

	var text []byte
	lines := make([]line, len(entries))
	for i, e := range entries {
		l := line{start: uint32(len(text)), id: uint16(e.ID - firstID), nameSize: uint8(len(e.Name)), flags: e.Flags}
		if !strings.HasPrefix(e.FoldedName, e.Name) {
			text = append(text, e.Name...)
			l.foldedStart = uint16(len(e.Name))
		}
		l.foldedEnd = l.foldedStart + uint16(len(e.FoldedName))
		text = append(text, e.FoldedName...)
		text = append(text, e.FoldedDisplayName...)
		lines[i] = l
	}
	return &Block{Next: next, firstID: firstID, text: string(text), lines: lines}
}

// Find yields the entries that have all parts in their folded names, sorted by
// name. It may yield others too. Unless after and before are empty, it
// reads only the entries whose names are between them.
func (b *Block) Find(parts []string, after, before string) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		first, end := 0, len(b.lines)
		if after != "" {
			first = sort.Search(end, func(i int) bool { return b.entry(i).Name > after })
		}
		if before != "" {
			end = sort.Search(end, func(i int) bool { return b.entry(i).Name >= before })
		}

		part, hasAll := choosePart(b.text[b.start(min(first, end)):b.start(end)], parts)
		for i := first; hasAll && i < end; i++ {
			distance := strings.Index(b.text[b.start(i):b.start(end)], part)
			if distance < 0 {
				return
			}

			found := b.start(i) + distance
			for i+1 < end && b.start(i+1) < found+len(part) {
				i++
			}
			if !yield(b.entry(i)) {
				return
			}
		}
	}
}

// choosePart returns the part that occurs last for the first time, which is
// probably the rarest.
func choosePart(text string, parts []string) (rarest string, hasAll bool) {
	latest := -1
	for _, part := range parts {
		at := strings.Index(text, part)
		if at < 0 {
			return "", false
		}
		if at > latest {
			rarest, latest = part, at
		}
	}
	return rarest, true
}

func (b *Block) entry(i int) Entry {
	l := b.lines[i]
	text := b.text[l.start:b.start(i+1)]
	return Entry{
		ID:                b.firstID + uint64(l.id),
		Name:              text[:l.nameSize],
		FoldedName:        text[l.foldedStart:l.foldedEnd],
		FoldedDisplayName: text[l.foldedEnd:],
		Flags:             l.flags,
	}
}

// start returns where a line begins in the text. i may be the number of lines.
func (b *Block) start(i int) int {
	if i == len(b.lines) {
		return len(b.text)
	}
	return int(b.lines[i].start)
}
