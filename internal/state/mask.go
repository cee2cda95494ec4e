package state

import "google.golang.org/protobuf/proto"

// A command that replaces all settings undoes the changes which its sender has
// not seen. So a command can have a mask, whose bit n selects the field with the
// number n. Bits without a field have no effect.

// MaskLevel is the feature level from which a command can have a mask.
const MaskLevel = 3

// MergeFields returns a new message with the fields of changed that a mask
// selects, and the other fields of current. Both messages may be nil.
func MergeFields[M proto.Message](current, changed M, mask uint64) M {
	merged := current.ProtoReflect().New()
	fields := merged.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		source := current.ProtoReflect()
		if mask&(1<<f.Number()) != 0 {
			source = changed.ProtoReflect()
		}
		if source.Has(f) {
			merged.Set(f, source.Get(f))
		}
	}
	return merged.Interface().(M)
}

// unmaskRules returns the equivalent of a command that replaces all rules.
func unmaskRules(c *UpdateRoom, current *Rules) *UpdateRoom {
	if c.RulesMask == 0 {
		return c
	}

	whole := proto.CloneOf(c)
	whole.Rules = MergeFields(current, c.Rules, c.RulesMask)
	whole.RulesMask = 0
	return whole
}

// unmaskSettings returns the equivalent of a command that replaces all settings.
func unmaskSettings(c *UpdateNotificationSettings, a *access) *UpdateNotificationSettings {
	if c.Mask == 0 {
		return c
	}

	current := a.member.Settings
	if a.member.Left { // the account does not follow the thread
		current = &NotificationSettings{Level: NotifyNone}
	}
	return &UpdateNotificationSettings{Room: c.Room, Settings: MergeFields(current, c.Settings, c.Mask)}
}
