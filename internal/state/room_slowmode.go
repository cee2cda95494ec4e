package state

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// slowModeMask selects only Rules.slow_mode_ms.
const slowModeMask = 1 << 7

// changesOnlySlowMode reports whether an update needs only roleToSetSlowMode.
func changesOnlySlowMode(c *UpdateRoom) bool {
	return proto.Equal(c, &UpdateRoom{Room: c.Room, Rules: c.Rules, RulesMask: slowModeMask})
}

// roleToSetSlowMode returns the lowest role that may change the slow mode of a
// room, apart from its owner.
func roleToSetSlowMode(rec *fsmpb.Room) Role {
	if rec.Keyed {
		return cmp.Or(rec.Rules.GetSetSlowMode(), fsmpb.Role_ROLE_NOBODY)
	}
	return cmp.Or(rec.Rules.GetSetSlowMode(), RoleModerator)
}

// setSlowMode carries out such an update for a member who does not own the
// room.
func (t *tx) setSlowMode(c *UpdateRoom, rec *fsmpb.Room, role Role) *Result {
	if role < roleToSetSlowMode(rec) {
		return needsRole(roleToSetSlowMode(rec), "change the slow mode")
	}
	rules := MergeFields(rec.Rules, c.Rules, slowModeMask)
	if r := checkRules(rules); r != nil {
		return r
	}

	t.setRules(c.Room, rec, rules)
	t.recordRoom(c.Room, rec, t.details(c.Room))
	return &Result{Room: c.Room}
}
