package search

import (
	"cmp"
	"container/heap"

	"example.com/chat/internal/state"
)

// SortKey is the place of a message among the results of a search. The results
// begin with the greatest key, and a message has the same key on all nodes. A
// reply in a thread is sorted with its root message: it has the key of the root
// message, and its own sequence number as Reply.
type SortKey struct {
	Position  state.Position // zero for a root message that has expired
	Room, Seq uint64
	Reply     uint64
}

func (k SortKey) compare(o SortKey) int {
	return cmp.Or(
		k.Position.Compare(o.Position),
		cmp.Compare(k.Room, o.Room),
		cmp.Compare(k.Seq, o.Seq),
		cmp.Compare(k.Reply, o.Reply),
	)
}

// step is a small part of a search. A step finds no message whose key is
// greater than the key of the step, so running the steps in the order of their
// keys yields sorted results. A step can add further steps.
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
