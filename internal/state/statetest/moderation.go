package statetest

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// moderationPayload returns a command of the application or of the leader that
// concerns restrictions, or the lifetime of a room.
func (g *Generator) moderationPayload() proto.Message {
	room := pick(g, g.rooms[pick(g, g.Accounts)])
	switch n := g.IntN(16); {
	case n < 2:
		return &fsmpb.AdminRestrict{Restrict: g.Restrict(0, g.userName())}
	case n < 7:
		return &fsmpb.AdminRestrict{Restrict: g.Restrict(room, g.userName())}
	case n < 8:
		return &fsmpb.ExpireRestrictions{}
	case n < 10:
		c := &fsmpb.EnsureRoom{Key: g.roomKey(), DeleteAfterMs: new(60_000 * g.Int64N(4)), MustExist: n == 8}
		if g.timeMS%2 == 0 {
			c.Members = []string{fmt.Sprint("user", g.timeMS/2%userCount)}
		}
		return c
	case n < 11:
		rules := &fsmpb.Rules{SetSlowMode: fsmpb.Role(5 + g.IntN(2))}
		return &fsmpb.EnsureRoom{Key: g.roomKey(), Rules: rules, RulesMask: 1 << 20}
	case n < 15:
		return &fsmpb.ExpireRooms{BeforeMs: g.timeMS}
	default:
		return &fsmpb.ForgetRoom{Room: room, Accounts: []uint64{pick(g, g.Accounts)}, Last: g.IntN(2) == 0}
	}
}

// Restrict returns a random mute or ban of a user, or its end. Most last for
// less than two minutes.
func (g *Generator) Restrict(room uint64, name string) *fsmpb.Restrict {
	c := &fsmpb.Restrict{Room: room, Name: name, Kind: fsmpb.RestrictionKind_RESTRICTION_KIND_MUTE}
	if g.IntN(3) == 0 {
		c.Kind = fsmpb.RestrictionKind_RESTRICTION_KIND_BAN
	}

	c.Lift = g.IntN(4) == 0
	if !c.Lift {
		c.DurationMs = 5000 * g.Int64N(24)
		c.Reason = fmt.Sprint("reason ", g.Uint32())
	}
	return c
}
