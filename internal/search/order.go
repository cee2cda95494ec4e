package search

import (
	"cmp"
	"container/heap"

	"example.com/chat/fsm/state"
)

// SortKey is the place of a message among the results, which begin with the
// greatest key. It is the same on all nodes. A reply in a thread has the key of
// the root message, with its own number as Reply.
type SortKey struct {
	Position  state.Position // zero for a root message that has expired
	Room, Seq uint64
	Reply     uint64
}

func (k SortKey) compare(o SortKey) int {
	return cmp.Or(k.Position.Compare(o.Position), cmp.Compare(k.Room, o.Room), cmp.Compare(k.Seq, o.Seq), cmp.Compare(k.Reply, o.Reply))
}

// step is a small part of a search. It finds no message with a greater key than
// its own, and can add further steps.
type step struct {
	key SortKey
	run func()
}

// stepHeap has the step with the greatest key first.
type stepHeap []step

var _ heap.Interface = (*stepHeap)(nil)

func (h stepHeap) Len() int           { return len(h) }
func (h stepHeap) Less(i, j int) bool { return h[i].key.compare(h[j].key) > 0 }
func (h stepHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *stepHeap) Push(x any)        { *h = append(*h, x.(step)) }
func (h *stepHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
