package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/nearest"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const adminHelp = `Manage accounts, rooms, reports and settings.

ROOM is an ID such as r482913057716, a name such as '#lobby', or a key such as
key=order:4711. MESSAGE is a room and a number, such as '#lobby:5'. That is also
the name of its thread, whose first reply is '#lobby:5:1'. PATTERN is a part of
a name or display name, in which * matches any text.
ROLE is banned, none, reader, member, moderator or owner. For mutes, the end of
a ban and a sender's messages, ROOM can also be everywhere.

` + connectionHelp

// adminCommands contains the commands of admin by their group in the help. Most
// have the name of their method in raftchat.admin.v1.
var adminCommands = []struct {
	group string
	tools []tool
}{{"Accounts", []tool{
	{"list-accounts", "[PATTERN]", "List accounts", listAccounts},
	{"list-largest-accounts", "", "List the accounts that store the most", listLargestAccounts},
	{"create-account", "NAME [--kind] [--password] [--operator]", "Create the account of a person or a bot", createAccount},
	{"update-account", "NAME [--kind] [--password] [--operator] [--disabled] [--for] [--reason] " +
		"[--end-sessions] [--quota] [--file-quota]",
		"Change or disable an account, or end its sessions", updateAccount},
	{"create-token", "NAME [--label]", "Print a new token for a bot", createToken},
	{"delete-account", "NAME [--erase] [--yes]", "Delete an account", deleteAccount},
	{"release-name", "NAME", "Free the former name of an account or room early", releaseName},
}}, {"Rooms and messages", []tool{
	{"list-rooms", "[PATTERN] [--user] [--on-hold] [--with-record]", "List all rooms, or some of them", listRooms},
	{"list-members", "ROOM [--role]", "List the members of a room", listRoomMembers},
	{"set-role", "ROOM NAME ROLE [--for] [--reason] [--yes]", "Add, remove or ban a member, or change the role", setRole},
	{"end-ban", "ROOM NAME", "Let a banned user join a room again", endBan},
	{"mute", "ROOM NAME [--for] [--reason]", "Let a user only read", mute},
	{"end-mute", "ROOM NAME", "Let a muted user send again", endMute},
	{"list-restrictions", "[ROOM] [--user]", "List the mutes and bans", listRestrictions},
	{"delete-room", "ROOM [--yes]", "Delete a room with its messages", deleteRoom},
	{"delete-messages", "MESSAGE... [--erase] [--sender] [--max-age] [--yes]",
		"Delete messages, or a sender's recent ones in a ROOM", deleteMessages},
	{"ensure-room", "KEY [NAME]... [--display-name] [--data] [--unread] " +
		"[--rule] [--retention] [--delete-after] [--archived] [--must-exist] [--yes]",
		"Create or update the room with a key, and add members", ensureRoom},
	{"remove-members", "ROOM NAME... [--yes]", "Remove members of a room", removeMembers},
	{"post", "ROOM TEXT [--sender] [--type] [--data]", "Send a message to any room", post},
	{"read-messages", "ROOM [--limit]", "Show the last messages of any room or thread", readMessages},
	{"set-record-keeping", "ROOM [--keep-versions] [--legal-hold] [--yes]",
		"Keep earlier versions, or set a legal hold", setRecordKeeping},
	{"read-versions", "MESSAGE", "Show what edits and a deletion have replaced", readVersions},
	{"download-files", "MESSAGE [DIR]", "Save the files of a message and of its versions", downloadFiles},
}}, {"Reports", []tool{
	{"list-reports", "[--resolved]", "List the open reports of the last 30 days", listReports},
	{"download-report", "REPORT [DIR]", "Save the files of a reported message", downloadReport},
	{"resolve-report", "REPORT [--resolution]", "Mark a report as resolved", resolveReport},
}}, {"Cluster", []tool{
	{"get-settings", "", "Show the cluster settings", getSettings},
	{"update-settings", "[--edit-window] [--delete-window] [--retention] [--longer-retention-allowed] " +
		"[--guests-allowed] [--registration-closed] [--quota] [--max-file-size] [--file-quota] [--guest-file-quota] " +
		"[--backup-window] [--yes]",
		"Change the cluster settings", updateSettings},
	{"list-sinks", "", "Show the progress of sinks, such as push notifications", listSinks},
	{"get-cluster", "", "Show the nodes and the findings of the cluster", getCluster},
}}}

// newAdminCommand returns the command admin with its subcommands.
func (c *call) newAdminCommand(all, connection *pflag.FlagSet) *cobra.Command {
	parent := &cobra.Command{
		Use:     "admin",
		Short:   "Manage accounts, rooms, reports and settings",
		Long:    adminHelp,
		GroupID: "online",
		Example: "  # Make the first operator.\n  standalone admin update-account alice --operator --servers localhost:8001",
		Args:    cli.NoCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	parent.Flags().SetInterspersed(false) // an unknown command matters more than its flags
	parent.PersistentFlags().AddFlagSet(connection)

	for _, g := range adminCommands {
		parent.AddGroup(&cobra.Group{ID: g.group, Title: g.group + ":"})
		for _, t := range g.tools {
			cmd := c.newCommand(tool{t.name, t.usage, t.description, t.runWithTable}, all)
			cmd.GroupID = g.group
			parent.AddCommand(cmd)
		}
	}
	return parent
}

// adminFlags contains the flags of the commands of admin. A pointer is nil if
// its flag is absent, and the command then leaves the value as it is.
type adminFlags struct {
	kind                                   chatpb.AccountKind
	role                                   chatpb.MemberRole
	user, label, resolution, reason        string
	displayName, data, sender, messageType string
	unread                                 uint64
	limit                                  uint
	rules                                  []string
	duration, maxAge, deleteAfter          *durationpb.Duration
	onHold, withRecord, mustExist          bool
	password, endSessions, erase, resolved bool
	operator, disabled                     *bool
	keepVersions, legalHold, archived      *bool
	settings                               adminpb.UpdateSettingsRequest
}

// addTo defines the flags in a set.
func (f *adminFlags) addTo(s *pflag.FlagSet) {
	addSwitch := func(p **bool, name, usage string) {
		s.BoolFunc(name, usage+"; --"+name+"=false reverses it", func(text string) error {
			on, err := strconv.ParseBool(text)
			*p = &on
			if err != nil {
				return errors.New("want true or false")
			}
			return nil
		})
	}
	addTime := func(p **durationpb.Duration, parse func(string) (time.Duration, error), name, usage string) {
		s.Func(name, usage, func(text string) error {
			d, err := parse(text)
			if d < 0 {
				return errors.New("want a time that is not negative")
			}
			*p = durationpb.New(d)
			return err
		})
	}

	s.Func("kind", "the `kind` of the account: person or bot", func(text string) (err error) {
		f.kind, err = parseEnum(text, chatpb.AccountKind_ACCOUNT_KIND_PERSON, chatpb.AccountKind_ACCOUNT_KIND_BOT)
		return err
	})
	s.Func("role", "list only the users with this `role`, such as banned or invited", func(text string) (err error) {
		f.role, err = parseRole(text, chatpb.MemberRole_MEMBER_ROLE_INVITED)
		return err
	})
	s.Func("rule", "change one `rule` of the room, such as slow_mode=30s, send=moderator or set_slow_mode=moderator; "+
		"repeat the flag for further rules", func(text string) error {
		f.rules = append(f.rules, text)
		return cli.ChangeRule(&client.Rules{}, text)
	})
	s.StringVar(&f.user, "user", "", "list only what concerns the user with this `name`")
	s.StringVar(&f.reason, "reason", "", "a `text` that tells the user the reason for the mute or ban")
	s.StringVar(&f.label, "label", "", "a `text` that describes the token")
	s.StringVar(&f.resolution, "resolution", "", "a `text` for other operators")
	s.StringVar(&f.displayName, "display-name", "", "the `text` that members see as the name of the room")
	s.StringVar(&f.data, "data", "", "a `text` with custom data, such as JSON")
	s.StringVar(&f.sender, "sender", "", "the `name` of the sender; without it, a new message has none")
	s.StringVar(&f.messageType, "type", "", "the `type` by which clients show the data, such as order")
	s.Uint64Var(&f.unread, "unread", 0, "the `number` of messages that are unread for the added members")
	s.UintVar(&f.limit, "limit", 100, "the `number` of messages; 0 for all")
	s.BoolVar(&f.onHold, "on-hold", false, "list only the rooms on a legal hold")
	s.BoolVar(&f.withRecord, "with-record", false, "list only the rooms that keep earlier versions, or still have some")
	s.BoolVar(&f.mustExist, "must-exist", false, "fail if no room has the key, and do not create one")
	s.BoolVar(&f.password, "password", false, "ask for a new password, or read it from the standard input")
	s.BoolVar(&f.endSessions, "end-sessions", false,
		"end all sessions of the account, which revokes the tokens of a bot")
	s.BoolVar(&f.erase, "erase", false, "also delete all messages and reactions of the deleted account; "+
		"with delete-messages, of each sender whose account is already deleted")
	s.BoolVar(&f.resolved, "resolved", false, "list the resolved reports instead")

	addSwitch(&f.operator, "operator", "let the user manage all accounts, rooms and settings")
	addSwitch(&f.disabled, "disabled", "reject the logins of the account, and end its sessions")
	addSwitch(&f.archived, "archived", "archive the room for all members")
	addSwitch(&f.keepVersions, "keep-versions", "keep what edits and deletions replace")
	addSwitch(&f.legalHold, "legal-hold", "also stop the retention, and the deletion of the room and its authors")
	addSwitch(&f.settings.GuestsAllowed, "guests-allowed", "let people chat as guests, without a registration")
	addSwitch(&f.settings.RegistrationClosed, "registration-closed",
		"let only operators create accounts with passwords")

	addSize := func(field **int64, name, usage string) {
		s.Func(name, usage, func(text string) (err error) {
			*field, err = parseQuota(text)
			return err
		})
	}
	const quotaValues = "; 0 for no limit; for one account also default, which is the quota of the cluster"
	addSize(&f.settings.QuotaBytes, "quota", "the `size` that an account may store, such as 500MiB"+quotaValues)
	addSize(&f.settings.FileQuotaBytes, "file-quota",
		"the `size` of all files of an account, such as 20GiB"+quotaValues)
	addSize(&f.settings.GuestFileQuotaBytes, "guest-file-quota", "the `size` of all files of a guest; 0 for no limit")
	addSize(&f.settings.MaxFileBytes, "max-file-size", "the `size` of the largest file, at most 5GiB")

	const windowValues = ", such as 15m, 24h or 30d; 0 for no limit"
	addTime(&f.settings.EditWindow, config.ParseDuration, "edit-window",
		"the `time` in which authors can edit their messages"+windowValues)
	addTime(&f.settings.DeleteWindow, config.ParseDuration, "delete-window",
		"the `time` in which authors can delete their messages"+windowValues)
	addTime(&f.settings.Retention, config.ParseRetention, "retention",
		"the `time` after which messages are removed, such as 365d, 24h or 15min; 0 for no limit")
	addTime(&f.duration, config.ParseDuration, "for",
		"the `time` for which the mute or ban lasts, such as 10m, 24h or 30d (default: until it is lifted)")
	addTime(&f.maxAge, config.ParseRetention, "max-age",
		"with --sender, delete the messages of this `time` before now, such as 15min, 24h or 7d")
	addTime(&f.deleteAfter, config.ParseRetention, "delete-after",
		"the `time` without a message after which the room is deleted, such as 30d, 24h or 15min; 0 keeps the room")
	addTime(&f.settings.BackupWindow, config.ParseRetention, "backup-window",
		"the `time` that a restore from the continuous backup can go back, such as 7d; 0 deletes the backup")
	addSwitch(&f.settings.LongerRetentionAllowed, "longer-retention-allowed",
		"let the owners of rooms keep messages longer than the retention")
}

// adminAdvice contains the next step of the operator after an error.
var adminAdvice = map[error]string{
	client.ErrNoSuchUser:     "admin list-accounts shows the names",
	client.ErrNameTaken:      "use admin update-account, or admin release-name if the account was deleted",
	client.ErrNoSuchRoom:     "admin list-rooms shows the names and IDs",
	client.ErrDirectRoom:     "admin delete-messages deletes messages there, and admin delete-room the room",
	client.ErrNoSuchMessage:  "admin read-messages and admin list-reports show the IDs",
	admin.ErrNoSuchReport:    "admin list-reports shows the IDs",
	client.ErrUpgradeNeeded:  "run all nodes with the new version",
	client.ErrUnknownOutcome: "check the result before you retry",

	client.ErrChangedElsewhere: "nothing was done, so run the command again",
}

// runWithTable runs a command, aligns the columns of its output, and adds
// advice to its error.
func (t tool) runWithTable(ctx context.Context, c *call) error {
	var text strings.Builder // collects the table, because tabwriter writes each cell separately
	out := c.out
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	c.out = table
	err := t.run(ctx, c)
	c.out = out

	_ = table.Flush() // cannot fail in memory
	if _, err := io.WriteString(out, text.String()); err != nil {
		return err
	}

	// The error has the responses of all nodes. If one node may have made the
	// change, ErrNoLeader from another node must not say that nothing was done.
	if errors.Is(err, client.ErrUnknownOutcome) {
		err = client.ErrUnknownOutcome
	}
	if isOldNode(err) {
		return fmt.Errorf("the node is too old for this command; %s", adminAdvice[client.ErrUpgradeNeeded])
	}
	for cause, next := range adminAdvice {
		if errors.Is(err, cause) {
			return fmt.Errorf("%w; %s", err, next)
		}
	}
	return err
}

// pattern returns the optional argument of a list.
func (c *call) pattern() string { return strings.Join(c.arguments, "") }

// printRow prints the cells as a line of a table. With --json, it prints the
// object instead. It prints nothing if what it needs is missing. The cells may
// contain text of users, so printRow removes control characters from them.
func (c *call) printRow(object any, cells ...string) {
	if m, ok := object.(proto.Message); ok {
		// A message that was decoded can always be encoded.
		text, _ := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}.Marshal(m)
		object = json.RawMessage(text)
	}
	for i := range cells {
		cells[i] = cli.Sanitize(cells[i])
	}

	hasText := len(cells) > 0 && !c.connection.JSON
	if hasText || (object != nil && c.connection.JSON) {
		_ = c.print(object, "%s", strings.Join(cells, "\t")) // cannot fail in memory
	}
}

// confirm prints a step that cannot be undone, and returns
// [cli.ErrNotConfirmed] without --yes.
func (c *call) confirm(step string) error {
	c.printRow(map[string]any{"text": step}, step+"; this cannot be undone")
	if !c.yes {
		return cli.ErrNotConfirmed
	}
	return nil
}

// printDetail prints a line of a preview.
func (c *call) printDetail(text string) { c.printRow(map[string]any{"text": text}, text) }

// printDone prints the success of a call whose response is empty, or returns its
// error. Notes name the parts of the work that were done before, or did not apply.
func (c *call) printDone(err error, notes ...string) error {
	if err != nil {
		return err
	}

	object := map[string]any{"done": true}
	if len(notes) > 0 {
		object["notes"] = notes
	}
	c.printRow(object, strings.Join(append([]string{"done"}, notes...), "; "))
	return nil
}

const noChange = "nothing has changed, because these values were already set"

// noteIfEqual says so if a change has left its target as it was.
func (c *call) noteIfEqual(before, after proto.Message) {
	if proto.Equal(before, after) {
		c.note(noChange)
	}
}

// noteIfNone names the pattern of a list without results.
func (c *call) noteIfNone(results int, noun string) {
	if results == 0 && c.pattern() != "" {
		c.note("no %s matches %q", noun, c.pattern())
	}
}

// maxPageSize is the size of the largest page that a node returns.
const maxPageSize = 500

// listAll returns the items of all pages of a list. token points to the page
// token in req, and items returns the items of a page.
func listAll[Request any, Page interface{ GetNextPageToken() string }, Item any](
	ctx context.Context, list func(context.Context, Request, ...grpc.CallOption) (Page, error),
	req Request, token *string, items func(Page) []Item,
) (all []Item, err error) {
	for {
		page, err := list(ctx, req)
		if err != nil {
			return nil, err
		}
		all = append(all, items(page)...)
		*token = page.GetNextPageToken()
		if *token == "" {
			return all, nil
		}
	}
}

// formatEnum returns the last word of the name of a value: "owner" for
// MEMBER_ROLE_OWNER, and "-" if it is unspecified.
func formatEnum(value fmt.Stringer) string {
	name := strings.Replace(value.String(), "UNSPECIFIED", "-", 1)
	return strings.ToLower(name[strings.LastIndexByte(name, '_')+1:])
}

// parseEnum returns the allowed value for which formatEnum returns a word.
func parseEnum[E fmt.Stringer](word string, allowed ...E) (none E, err error) {
	var names []string
	for _, value := range allowed {
		if strings.EqualFold(word, formatEnum(value)) {
			return value, nil
		}
		names = append(names, formatEnum(value))
	}
	if near := nearest.Name(word, names); near != "" {
		return none, fmt.Errorf("want one of %s (did you mean %s?)", strings.Join(names, ", "), near)
	}
	return none, fmt.Errorf("want one of %s", strings.Join(names, ", "))
}

// formatCount returns a number with the singular or the plural of its noun.
func formatCount(n uint64, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return fmt.Sprint(n, " ", plural)
}

// formatTimestamp returns a time in the local time zone, or "never" for nil.
func formatTimestamp(t *timestamppb.Timestamp) string {
	if t == nil {
		return "never"
	}
	return t.AsTime().Local().Format(time.DateTime)
}
