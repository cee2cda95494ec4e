package fanout

import "time"

// SlotTime divides the time of a node into slots. Waking an idle process costs
// more than a write to a client. So deliveries for which nobody is waiting, such
// as read markers, happen together at the beginning of a slot.
const SlotTime = 100 * time.Millisecond

// SlotOf returns the beginning of the slot that contains t. The slots of two
// nodes begin at different times.
func (h *Hub) SlotOf(t time.Time) time.Time {
	return t.Add(-(t.Sub(h.createTime) % SlotTime))
}
