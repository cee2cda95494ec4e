package cluster

// Protection is a rule that keeps data private or deleted, and that takes effect
// only at a feature level.
type Protection struct {
	// Level is the feature level from which the rule applies.
	Level uint32
	// Text describes the rule to an operator.
	Text string
}

// protections has the protections of all levels, sorted by level.
var protections = []Protection{
	{3, "a room keeps hiding its audience after its rules let members send again, and after its deletion"},
	{3, "a mention cannot reveal a silent member of a small room that hides its audience"},
	{3, "an erasure finds a user who was deleted before"},
	{3, "a delayed call cannot undo the removal or the deactivation of a user"},
	{3, "a bot's post cannot outlast an erasure through a node that lags"},
	{3, "the IDs of new rooms differ from those of other clusters"},
	{3, "invitations outlast the deactivation of their sender, and so a move"},
	{3, "a former member does not reach a banned or invited user who joins later"},
	{3, "the deletion of an account keeps a private room with the messages of other users"},
	{3, "a read-only or deactivated user does not become the owner of a room"},
	{3, "only its creator becomes the owner of a room with messages or members by joining it"},
	{3, "simultaneous changes of different rules or notification settings all take effect"},
}

// WaitingProtections returns the protections of this version that wait for a
// higher feature level than the cluster has. To turn them on, upgrade all
// servers, and raise the level. The result is empty while the level is unknown.
func (s Status) WaitingProtections() (waiting []Protection) {
	for _, p := range protections {
		if s.Level != 0 && p.Level > s.Level {
			waiting = append(waiting, p)
		}
	}
	return waiting
}
