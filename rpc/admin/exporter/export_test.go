package exporter_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// shop is a cluster with the room "acme:order", whose members are Ann and Sam.
type shop struct {
	*chattest.Cluster
	t    *testing.T
	app  *admin.Client
	room client.Room
}

func newShop(t *testing.T, c *chattest.Cluster) shop {
	app := c.Nodes[0].Admin()
	room := must.Get(app.EnsureRoom(t.Context(), admin.Room{Key: "acme:order", Members: []string{"ann", "sam"}}))
	return shop{c, t, app, room}
}

func (s shop) post(sender string, to client.Target, text string) client.Receipt {
	return must.Get(s.app.PostAs(s.t.Context(), sender, to, client.Draft{Text: text}))
}

// attach sends a message with a file of Ann.
func (s shop) attach(content string) client.Receipt {
	ann := s.Client("ann")
	file := must.Get(ann.Upload(s.t.Context(), strings.NewReader(content), client.UploadOptions{Name: "notes.txt"}))
	draft := client.Draft{Text: "a file", Attachments: []client.Attachment{file}}
	return must.Get(ann.Send(s.t.Context(), client.ToRoom(s.room.ID), draft))
}

// exportAllButShared exports a part, and expects an error exactly if that part
// has shared rooms.
func exportAllButShared(t *testing.T, from *admin.Client, name string, o exporter.Options) exporter.Summary {
	t.Helper()
	summary, err := exporter.Export(t.Context(), from, name, o)
	if len(summary.SharedRooms) > 0 {
		assert.IsError(t, err, exporter.ErrIncomplete)
	} else {
		assert.NoError(t, err)
	}
	return summary
}

// export returns the name of a new export, and its lines together with the
// content of its files.
func (s shop) export(o exporter.Options) (name, content string) {
	name = filepath.Join(s.t.TempDir(), "chat.jsonl")
	exportAllButShared(s.t, s.app, name, o)

	for _, file := range append([]string{name}, filesOf(name)...) {
		content += string(must.Get(os.ReadFile(file)))
	}
	return name, content
}

func fileDir(name string) string   { return strings.TrimSuffix(name, ".jsonl") + ".files" }
func filesOf(name string) []string { return must.Get(filepath.Glob(fileDir(name) + "/*")) }

func texts(t *testing.T, user *client.Client, key string) (texts []string) {
	for _, m := range collect(user.History(t.Context(), client.ToKey(key), client.Query{OldestFirst: true})) {
		texts = append(texts, m.Text)
	}
	return texts
}

// TestExport_OmitsWhatIsGone exports before the cleanup has removed anything.
func TestExport_OmitsWhatIsGone(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		room := client.ToRoom(s.room.ID)
		must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "acme:order", Rules: &client.Rules{Retention: time.Hour}}))
		expired := s.post("sam", room, "gone: expired")
		time.Sleep(time.Hour - time.Second)
		s.post("sam", client.ToThread(s.room.ID, expired.Seq), "kept: reply")

		kept := s.post("sam", room, "kept: message")
		must.Get(s.Client("ann").React(ctx, s.room.ID, kept.Seq, "👻"))
		question := s.attach("gone: file of the erased user")
		must.Get(s.app.Post(ctx, room, client.Draft{Text: "gone: answer to her", ReplyTo: question.Seq}))
		deleted := s.post("sam", room, "gone: deleted")
		must.Do(s.Client("sam").Delete(ctx, s.room.ID, deleted.Seq))
		other := must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "gone: room", Members: []string{"sam"}}))
		s.post("sam", client.ToRoom(other.ID), "gone: in a deleted room")

		time.Sleep(2 * time.Second)
		must.Get(s.app.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: other.ID}))
		must.Get(s.app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
		_, content := s.export(exporter.Options{})

		assert.Contains(t, fmt.Sprint(collect(s.app.History(ctx, room, client.Query{}))), "gone: answer", "too late")
		assert.NotContains(t, content, "gone")
		assert.NotContains(t, content, "👻")
		assert.NotContains(t, content, `"ann"`)
		assert.Equal(t, 2, strings.Count(content, "kept"))
	})
}

// TestExport_Tenant selects what deleteTenant of the guide deletes or erases.
func TestExport_Tenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "globex:order", Members: []string{"globex-bob", "sam"}}))
		s.post("sam", client.ToKey("acme:order"), "acme: order")
		s.post("sam", client.ToKey("globex:order"), "globex: order")

		ann, sam, bob := s.Client("ann"), s.Client("sam"), s.Client("globex-bob")
		must.Get(ann.Send(ctx, client.ToUser("sam"), client.Draft{Text: "acme: direct"}))
		must.Get(bob.Send(ctx, client.ToUser("sam"), client.Draft{Text: "globex: direct"}))
		must.Get(ann.CreatePrivateRoom(ctx, "plans"))
		own := must.Get(ann.CreateRoom(ctx, "own"))
		shared := must.Get(ann.CreateRoom(ctx, "globex-has-left"))
		must.Get(bob.JoinRoom(ctx, shared.Name))
		s.post("globex-bob", client.ToRoom(shared.ID), "globex: before Bob has left")
		must.Do(bob.LeaveRoom(ctx, shared.ID))
		must.Get(bob.CreatePrivateRoom(ctx, "globex-invites", "ann"))
		must.Do(sam.Block(ctx, "globex-bob"))

		tenant := exporter.Options{KeyPrefix: "acme:", Users: []string{"ann", "nobody", "ann", ""}}
		summary := exportAllButShared(t, s.app, filepath.Join(t.TempDir(), "chat.jsonl"), tenant)
		assert.Equal(t, []string{own.ID}, summary.ExtraRooms)
		assert.Equal(t, []string{shared.ID}, summary.SharedRooms)
		assert.Equal(t, []string{"globex-bob"}, summary.Outsiders)

		name, content := s.export(tenant)
		assert.NotContains(t, content, "globex")
		assert.NotContains(t, content, "nobody")

		target := newCluster(t, 1)
		assert.Equal(t, importer.Summary{Rooms: 4, Added: 2}, importFile(t, target, name))
		assert.Equal(t, []string{"acme: order"}, texts(t, target.Client("sam"), "acme:order"))

		_, content = s.export(exporter.Options{Users: []string{}})
		assert.Equal(t, 2, strings.Count(content, "\n"), "an empty list has selected %s", content)
	})
}

// TestExport_Rights: the application and a host key export, an operator's account
// does not, and the audit log has each export.
func TestExport_Rights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		hostKey := strings.Repeat("key", 11)
		core, logs := observer.New(zap.InfoLevel)
		withAdmin := chattest.WithServer(func(n *chat.Node) *grpc.Server {
			server := grpc.NewServer()
			n.RegisterAdmin(server)
			return server
		})
		s := newShop(t, chattest.New(t, 1, append(hostUsers(func(o *chat.Options) {
			o.HostKeys = []string{hostKey}
			o.Logger = zap.New(core)
		}), withAdmin)...))
		s.attach(strings.Repeat("large", 200_000))
		must.Get(s.app.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "sam", Operator: new(true)}))

		dir := t.TempDir()
		for _, user := range []string{"ann", "sam"} {
			_, err := exporter.Export(ctx, admin.New(s.Client(user)), filepath.Join(dir, "denied.jsonl"), exporter.Options{})
			assert.True(t, errors.Is(err, client.ErrNotAllowed) || errors.Is(err, client.ErrUnauthenticated), "%v", err)
		}
		assert.Zero(t, must.Get(os.ReadDir(dir)))

		for caller, cluster := range map[string]*admin.Client{"app": s.app, "key": admin.New(s.Client(hostKey))} {
			logs.TakeAll()
			name := filepath.Join(dir, caller+".jsonl")
			summary := must.Get(exporter.Export(ctx, cluster, name, exporter.Options{}))
			assert.Equal(t, exporter.Summary{Users: 2, Rooms: 1, Messages: 1, Files: 1}, summary)
			assert.Equal(t, 1, logs.FilterMessage("an operator has called ExportRooms").Len(), caller)

			for _, file := range append(filesOf(name), name, fileDir(name)) {
				isPrivate := must.Get(os.Stat(file)).Mode().Perm()&0o077 == 0
				assert.True(t, isPrivate || runtime.GOOS == "windows", "others can use %s", file)
			}
		}
	})
}

// TestExport_Failover kills the leader after the first page of an export that
// uses the credentials of the nodes, and again during the import.
func TestExport_Failover(t *testing.T) {
	heavy.OrRace(t)
	state.SetTestExportCost(5)
	defer state.SetTestExportCost(0)

	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		dial := func(c *chattest.Cluster) *admin.Client {
			leader := c.Leader().Options
			o := admin.Options{Addresses: []string{leader.Advertise}, ClusterSecret: leader.ClusterSecret, Dial: c.Dialer("tool")}
			tool := must.Get(admin.Dial(ctx, o))
			t.Cleanup(func() { _ = tool.Close() })
			return tool
		}

		s := newShop(t, newCluster(t, 3))
		var want []string
		for i := range 30 {
			want = append(want, fmt.Sprint("message ", i))
			s.post("sam", client.ToRoom(s.room.ID), want[i])
		}
		s.attach(strings.Repeat("large", 200_000))
		want = append(want, "a file")

		name := filepath.Join(t.TempDir(), "chat.jsonl")
		kill := sync.OnceFunc(s.Leader().Kill)
		must.Get(exporter.Export(ctx, dial(s.Cluster), name, exporter.Options{Progress: func(now exporter.Summary) {
			if now.Messages > 0 {
				kill()
			}
		}}))

		target := newCluster(t, 3)
		tool := dial(target)
		leader := target.Leader()
		go func() { // after the first part of the file
			target.Until("the upload has begun", func() bool {
				page, _ := leader.Admin().ListAccounts(ctx, &adminpb.ListAccountsRequest{})
				return len(page.GetAccounts()) > 0
			})
			leader.Kill()
		}()
		assert.Zero(t, must.Get(importer.Import(ctx, tool, name, importer.Options{})).Notes)
		time.Sleep(time.Minute)
		assert.Equal(t, want, texts(t, target.Client("ann"), "acme:order"))
	})
}

// TestExport_Incomplete: nothing that is incomplete has the name of an export or
// can be imported, and nothing is overwritten.
func TestExport_Incomplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, newCluster(t, 1))
		s.attach("content")

		dir := t.TempDir()
		name := filepath.Join(dir, "chat.jsonl")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		_, err := exporter.Export(ctx, s.app, name, exporter.Options{Progress: func(exporter.Summary) {
			_, err := os.Stat(name)
			assert.IsError(t, err, fs.ErrNotExist)
			cancel()
		}})
		assert.Error(t, err)
		assert.Zero(t, must.Get(os.ReadDir(dir)))

		for _, taken := range []string{name, name + ".partial", fileDir(name)} {
			must.Do(os.WriteFile(taken, []byte("mine"), 0o600))
			_, err := exporter.Export(t.Context(), s.app, name, exporter.Options{})
			assert.IsError(t, err, fs.ErrExist)
			assert.Equal(t, "mine", string(must.Get(os.ReadFile(taken))))
			must.Do(os.Remove(taken))
		}

		takeName := func(exporter.Summary) { must.Do(os.WriteFile(name, []byte("mine"), 0o600)) }
		_, err = exporter.Export(t.Context(), s.app, name, exporter.Options{Progress: takeName})
		assert.IsError(t, err, fs.ErrExist)
		assert.Equal(t, "mine", string(must.Get(os.ReadFile(name))))

		name, _ = s.export(exporter.Options{})
		whole := bytes.TrimSpace(must.Get(os.ReadFile(name)))
		for _, size := range []int{bytes.LastIndexByte(whole, '\n'), len(whole) / 2, len(whole) - 1} {
			must.Do(os.WriteFile(name, whole[:size], 0o600))
			_, err := importer.Import(t.Context(), s.app, name, importer.Options{})
			assert.Contains(t, fmt.Sprint(err), "the export is incomplete")
		}
	})
}

// TestExport_LostFile: a file that the bucket has lost does not keep the rest of
// the data in the cluster.
func TestExport_LostFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, newCluster(t, 1))
		s.attach("content")
		uri := collect(s.app.History(t.Context(), client.ToRoom(s.room.ID), client.Query{}))[0].Attachments[0].URI
		must.Do(s.Bucket.Delete(t.Context(), strings.Replace(uri, "chat-file:", "files/", 1)))

		name := filepath.Join(t.TempDir(), "chat.jsonl")
		summary, err := exporter.Export(t.Context(), s.app, name, exporter.Options{})
		assert.IsError(t, err, exporter.ErrIncomplete)
		assert.Equal(t, exporter.Summary{Users: 2, Rooms: 1, Messages: 1, LostFiles: []string{uri}}, summary)
		assert.Equal(t, 1, importFile(t, newCluster(t, 1), name).Added)
	})
}

// TestExport_ManyReactions: reactions above the limit of the format are missing
// data, and those up to the limit are not.
func TestExport_ManyReactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		var users []string
		for i := range state.MaxExportReactors / state.MaxOwnReactions {
			users = append(users, fmt.Sprint("user", i))
		}
		var reactions []*adminpb.ImportedReaction
		for i := range state.MaxOwnReactions {
			reactions = append(reactions, &adminpb.ImportedReaction{Key: fmt.Sprint(i), Users: users})
		}

		members := []string{"ann", "sam"}
		room := must.Get(s.app.ImportMessages(ctx, &adminpb.ImportMessagesRequest{RoomKey: "news", Members: members,
			Messages: []*adminpb.ImportedMessage{
				{Id: "1", Sender: "ann", Text: "root", CreateTime: timestamppb.Now(), Reactions: reactions},
				{Id: "2", Sender: "ann", Text: "reply", CreateTime: timestamppb.Now(), Reactions: reactions, ThreadRoot: "1"},
			}})).RoomId
		s.export(exporter.Options{})

		thread := collect(s.app.History(ctx, client.ToThread(room, 1), client.Query{}))[0].RoomID
		for _, id := range []string{room, thread} {
			must.Get(s.Client("sam").React(ctx, id, 1, "0"))
		}
		summary, err := exporter.Export(ctx, s.app, filepath.Join(t.TempDir(), "chat.jsonl"), exporter.Options{})
		assert.IsError(t, err, exporter.ErrIncomplete)
		assert.Equal(t, 2*state.MaxOwnReactions, summary.OmittedReactions) // one user of each message
	})
}

// TestImport_Repeated: a second import undoes nothing, and the rules for quotas
// and erasure apply to what the first one has added.
func TestImport_Repeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "acme:order", Members: []string{"tom", "zoe"}}))
		must.Do(s.Client("tom").Block(ctx, "ann"))
		question := s.attach("content")
		s.attach("second")
		must.Get(s.app.Post(ctx, client.ToRoom(s.room.ID), client.Draft{Text: "answer", ReplyTo: question.Seq}))
		name, _ := s.export(exporter.Options{})

		target := newCluster(t, 1)
		app := target.Nodes[0].Admin()
		assert.Equal(t, 2, importFile(t, target, name).Files)
		account := must.Get(app.ListAccounts(ctx, &adminpb.ListAccountsRequest{Pattern: "ann"})).Accounts[0]
		assert.Equal(t, int64(len("content")+len("second")), account.FileBytes)

		room := must.Get(app.RoomByKey(ctx, "acme:order"))
		must.Do(app.RemoveMembers(ctx, room.ID, "sam"))
		must.Do(target.Client("zoe").MarkRead(ctx, room.ID, room.LastSeq))
		must.Do(target.Client("tom").Unblock(ctx, "ann"))
		must.Do(target.Client("ann").Delete(ctx, room.ID, 2))
		must.Do(app.EnsureUser(ctx, admin.User{ID: "ann", DisplayName: "New name"}))
		before := describeView(t, target, "zoe") + describeView(t, target, "tom")

		assert.Equal(t, importer.Summary{Rooms: 1, Existing: 3}, importFile(t, target, name))
		assert.Equal(t, before, describeView(t, target, "zoe")+describeView(t, target, "tom"))

		must.Get(app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
		time.Sleep(10 * time.Minute)
		summary := must.Get(importer.Import(ctx, app, name, importer.Options{SkipErrors: true}))
		assert.Contains(t, summary.Notes[0].Text, "the user was deleted after an earlier import")
		assert.Equal(t, []string{"", "", ""}, texts(t, target.Client("zoe"), "acme:order"))
		assert.Zero(t, must.Get(target.Client("zoe").Accounts(ctx, "ann")))
	})
}

// TestImport_ErasedRequester: an answer to a user who was erased at the target
// neither arrives later, nor counts as arrived when that user returns.
func TestImport_ErasedRequester(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		must.Get(s.app.Post(chat.OnBehalfOf(ctx, "ann"), client.ToRoom(s.room.ID), client.Draft{Text: "answer"}))
		name, content := s.export(exporter.Options{})
		eraseAnn := func(app *admin.Client) {
			must.Get(app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
			time.Sleep(10 * time.Minute)
		}

		// The first run ends before the answer.
		lines := slices.Collect(strings.Lines(content))
		answer := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, `"answer"`) })
		firstPart := filepath.Join(t.TempDir(), "part.jsonl")
		must.Do(os.WriteFile(firstPart, []byte(strings.Join(lines[:answer], "")+lines[len(lines)-1]), 0o600))
		target := newCluster(t, 1)
		importFile(t, target, firstPart)
		eraseAnn(target.Leader().Admin())
		assert.Zero(t, must.Get(importer.Import(ctx, target.Leader().Admin(), name, importer.Options{SkipErrors: true})).Added)

		// A newer export brings the user back.
		target = newCluster(t, 1)
		importFile(t, target, name)
		eraseAnn(target.Leader().Admin())
		name, _ = s.export(exporter.Options{})
		summary := must.Get(importer.Import(ctx, target.Leader().Admin(), name, importer.Options{SkipErrors: true}))
		assert.Zero(t, summary.Existing)
		assert.Contains(t, summary.Notes[0].Text, "for an account that was deleted")
	})
}

// TestExport_DeletedBot: after a move, what a deleted bot has said in its direct
// room is still erased with the user, also if that user was deleted before.
func TestExport_DeletedBot(t *testing.T) {
	heavy.OrRace(t)
	for _, deletedUsers := range [][]string{{"bot"}, {"bot", "ann"}} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			s := newShop(t, newCluster(t, 1))
			must.Get(s.app.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "bot", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
			room := must.Get(s.Client("ann").Send(ctx, client.ToUser("bot"), client.Draft{Text: "hello"})).RoomID
			must.Get(s.app.SetRecordKeeping(ctx, &adminpb.SetRecordKeepingRequest{RoomId: room, KeepVersions: new(true)}))
			s.post("bot", client.ToRoom(room), "your address")
			for _, user := range deletedUsers {
				must.Get(s.app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: user}))
			}

			name, _ := s.export(exporter.Options{})
			target := newCluster(t, 1)
			importFile(t, target, name)
			moved := shop{Cluster: target, t: t, app: target.Leader().Admin()}
			_, content := moved.export(exporter.Options{})
			assert.Contains(t, content, "your address")

			if len(deletedUsers) == 1 {
				must.Get(moved.app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
			} else {
				for _, r := range must.Get(moved.app.ListRooms(ctx, &adminpb.ListRoomsRequest{})).Rooms {
					if r.Kind == chatpb.RoomKind_ROOM_KIND_DIRECT {
						erase := &adminpb.DeleteMessagesRequest{RoomId: r.Id, Seqs: []uint64{1}, EraseDeletedSenders: true}
						must.Get(moved.app.DeleteMessages(ctx, erase))
					}
				}
			}
			time.Sleep(10 * time.Second)
			_, content = moved.export(exporter.Options{})
			assert.NotContains(t, content, "your address")
		})
	}
}

// TestImport_Interrupted: at no point of an import does a user read what the
// source has hidden.
func TestImport_Interrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		s.post("sam", client.ToRoom(s.room.ID), "secret")
		hideHistory := admin.Room{Key: "acme:order", Members: []string{"tom", "eve"}, Rules: &client.Rules{HideHistory: true}}
		must.Get(s.app.EnsureRoom(ctx, hideHistory))
		s.post("eve", client.ToRoom(s.room.ID), "open")
		ban := &adminpb.SetRoleRequest{RoomId: s.room.ID, User: "eve", Role: chatpb.MemberRole_MEMBER_ROLE_BANNED}
		must.Get(s.app.SetRole(ctx, ban))
		name, content := s.export(exporter.Options{})

		target := newCluster(t, 1)
		lines := slices.Collect(strings.Lines(content))[1:] // without the mark, any part can be imported
		var seen []string
		for n := range lines {
			must.Do(os.WriteFile(name, []byte(strings.Join(lines[:n+1], "")), 0o600))
			must.Get(importer.Import(ctx, target.Nodes[0].Admin(), name, importer.Options{}))

			seen = nil
			for _, user := range []string{"tom", "eve"} {
				for m, err := range target.Client(user).History(ctx, client.ToKey("acme:order"), client.Query{}) {
					if err == nil {
						seen = append(seen, user+" reads "+m.Text)
					}
				}
			}
			assert.NotContains(t, fmt.Sprint(seen), "secret")
		}
		assert.Equal(t, []string{"tom reads open"}, seen)
	})
}

// TestImport_Rights: what no user sees at first is kept too. That is who may end
// a ban, which bot sends cards, and that a user has logged in, without which a
// visitor's cookie could take the account.
func TestImport_Rights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		must.Get(s.app.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "robin", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
		must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: "acme:order", Members: []string{"eve", "mal", "robin"}}))
		for user, role := range map[string]chatpb.MemberRole{
			"sam": chatpb.MemberRole_MEMBER_ROLE_MODERATOR,
			"mal": chatpb.MemberRole_MEMBER_ROLE_BANNED,
		} {
			must.Get(s.app.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: s.room.ID, User: user, Role: role}))
		}
		must.Do(s.Client("sam").Ban(ctx, s.room.ID, "eve"))
		loginTime := must.Get(s.Client("zoe").OwnAccount(ctx)).LoginTime
		name, _ := s.export(exporter.Options{})

		target := newCluster(t, 1)
		importFile(t, target, name)
		app := target.Nodes[0].Admin()
		room := must.Get(app.RoomByKey(ctx, "acme:order"))
		assert.NoError(t, target.Client("sam").Unban(ctx, room.ID, "eve"))
		assert.IsError(t, target.Client("sam").Unban(ctx, room.ID, "mal"), client.ErrNotAllowed)

		users := must.Get(app.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: []string{"zoe", "robin"}})).Users
		assert.NotZero(t, loginTime)
		assert.Equal(t, loginTime.UnixMilli(), users[0].LoginTime.AsTime().UnixMilli())
		assert.True(t, users[1].HostBot)
	})
}

// TestImport_Passwords moves a cluster without an Authenticator. Its users need
// new passwords, and its operators new rights.
func TestImport_Passwords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		source := chattest.New(t, 1)
		ann, sam := source.Client("ann"), source.Client("sam")
		s := newShop(t, source)
		must.Get(s.app.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: "robin", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
		must.Get(s.app.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "ann", Operator: new(true)}))
		s.post("robin", client.ToRoom(s.room.ID), "from a bot")
		must.Get(ann.CreatePrivateRoom(ctx, "private"))
		must.Get(sam.Send(ctx, client.ToUser("ann"), client.Draft{Text: "from a deleted user"}))
		must.Get(s.app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "sam"}))
		name, content := s.export(exporter.Options{})
		assert.NotContains(t, content, "argon")
		assert.NotContains(t, content, `"sam"`)

		taken := chattest.New(t, 1)
		taken.Client("ann")
		_, err := importer.Import(ctx, taken.Nodes[0].Admin(), name, importer.Options{})
		assert.IsError(t, err, client.ErrNameTaken)

		app := chattest.New(t, 1).Nodes[0].Admin()
		for _, added := range []int{2, 0} {
			summary := must.Get(importer.Import(ctx, app, name, importer.Options{Public: true}))
			assert.Equal(t, importer.Summary{Rooms: 3, Added: added, Existing: 2 - added}, summary)
		}

		accounts := must.Get(app.ListAccounts(ctx, &adminpb.ListAccountsRequest{})).Accounts
		assert.Equal(t, 2, len(accounts))
		assert.False(t, accounts[0].Account.Operator)
		for _, room := range must.Get(app.ListRooms(ctx, &adminpb.ListRoomsRequest{})).Rooms {
			assert.NotEqual(t, chatpb.RoomKind_ROOM_KIND_PUBLIC, room.Kind)
		}
	})
}

// TestImport_BadFiles: no name leads out of the directory, and a file gets the
// checks of an upload.
func TestImport_BadFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		app := newCluster(t, 1).Nodes[0].Admin()
		must.Get(app.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{MaxFileBytes: new(int64(100))}))

		name := filepath.Join(t.TempDir(), "chat.jsonl")
		secret := filepath.Join(filepath.Dir(name), "secret")
		must.Do(os.WriteFile(secret, []byte("secret"), 0o600))
		must.Do(os.MkdirAll(fileDir(name)+"/dir", 0o700))
		must.Do(os.WriteFile(fileDir(name)+"/large", make([]byte, 101), 0o600))
		must.Do(os.WriteFile(fileDir(name)+"/page", []byte("<script>"), 0o600))

		// Windows can reject a link. Wine 8 reports success, and creates none.
		_ = os.Symlink(secret, fileDir(name)+"/link")
		_, err := os.Lstat(fileDir(name) + "/link")
		hasLinks := err == nil

		run := func(fields string) (importer.Summary, error) {
			line := `{"room_key":"k","id":"1","time":"1999-01-01T00:00:00Z",` + fields + `}`
			must.Do(os.WriteFile(name, []byte(line), 0o600))
			return importer.Import(ctx, app, name, importer.Options{SkipErrors: true})
		}
		for _, file := range []string{"../secret", secret, "link", "dir", "missing", "large"} {
			for _, field := range []string{`"file":%q`, `"file":"page","thumbnail_file":%q`} {
				summary := must.Get(run(fmt.Sprintf(`"sender":"ann","attachments":[{`+field+`}]`, file)))
				assert.Equal(t, [2]int{1, 0}, [2]int{summary.Errors, summary.Added + summary.Files}, file)
			}
		}
		assert.Contains(t, must.Get(run(`"attachments":[{"file":"page"}]`)).Notes[0].Text, "has no sender")

		for attachment, want := range map[string]string{
			`"file":"page","sha256":"00"`:                  "sha256",
			`"file":"page","thumbnail_file":"page"`:        "thumbnail",
			`"uri":"chat-file:aaaaaaaaaaaaaaaaaaaaaaaaaa"`: "a file of a cluster",
		} {
			assert.Contains(t, must.Get(run(`"sender":"ann","attachments":[{` + attachment + `}]`)).Notes[0].Text, want)
		}

		must.Get(run(`"sender":"ann","attachments":[{"file":"page","name":"../../a.png","media_type":"image/png"}]`))
		file := collect(app.History(ctx, client.ToKey("k"), client.Query{}))[0].Attachments[0]
		assert.Equal(t, "a.png application/octet-stream", file.Name+" "+file.MediaType)

		if hasLinks {
			must.Do(os.RemoveAll(fileDir(name)))
			must.Do(os.Symlink(filepath.Dir(name), fileDir(name)))
			_, err = run(`"sender":"ann","attachments":[{"file":"secret"}]`)
			assert.Contains(t, fmt.Sprint(err), "symbolic link")
		}
	})
}

// TestExport_NameOfDeletedUser: whoever takes the name that a deleted account has
// in an export, in either cluster, does not get its direct rooms.
func TestExport_NameOfDeletedUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		must.Get(s.Client("sam").Send(ctx, client.ToUser("ann"), client.Draft{Text: "secret"}))
		must.Get(s.app.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "sam"}))
		name, content := s.export(exporter.Options{})
		thief := regexp.MustCompile(`deleted-\w+`).FindString(content)

		target := newCluster(t, 1)
		must.Do(target.Leader().Admin().EnsureUser(ctx, admin.User{ID: thief}))
		_, err := importer.Import(ctx, target.Leader().Admin(), name, importer.Options{})
		assert.IsError(t, err, client.ErrNameTaken)

		must.Do(s.app.EnsureUser(ctx, admin.User{ID: thief}))
		name, _ = s.export(exporter.Options{})
		target = newCluster(t, 1)
		importFile(t, target, name)
		assert.Zero(t, collect(target.Client(thief).Rooms(ctx)))
	})
}

// TestExport_OwnRestriction moves a member who has become a reader by choice.
func TestExport_OwnRestriction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, newCluster(t, 1))
		must.Do(s.Client("sam").SetRole(t.Context(), s.room.ID, "sam", client.RoleReader))
		name, _ := s.export(exporter.Options{})

		target := newCluster(t, 1)
		importFile(t, target, name)
		assert.Equal(t, client.RoleReader, collect(target.Client("sam").Rooms(t.Context()))[0].Role)
	})
}

// TestImport_SkippedRoot: a message whose file is too large for the target takes
// no other message with it.
func TestImport_SkippedRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		root := s.attach("content")
		s.post("sam", client.ToRoom(s.room.ID), "next message")
		time.Sleep(time.Second)
		s.post("sam", client.ToThread(s.room.ID, root.Seq), "reply")
		name, _ := s.export(exporter.Options{})

		target := newCluster(t, 1)
		app := target.Leader().Admin()
		must.Get(app.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{MaxFileBytes: new(int64(1))}))
		assert.Equal(t, 1, must.Get(importer.Import(ctx, app, name, importer.Options{SkipErrors: true})).Errors)
		assert.Equal(t, []string{"", "next message"}, texts(t, target.Client("sam"), "acme:order"))
	})
}

// TestImport_ManyReactors: with the longest IDs and the most reactions, each
// request stays below the limit of a host key.
func TestImport_ManyReactors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var users, messages bytes.Buffer
		for id := range 3 {
			var reactors []string
			for i := range state.MaxExportReactors {
				reactors = append(reactors, fmt.Sprintf("%d-%0253d", id, i))
				fmt.Fprintf(&users, `{"user":%q,"source_id":"%016d"}`+"\n", reactors[i], i)
			}
			fmt.Fprintf(&messages, `{"room_key":"k","id":"%d","time":"1999-01-01T00:00:00Z","text":"a",`, id)
			fmt.Fprintf(&messages, `"reactions":{"ok":%s}}`+"\n", must.Get(json.Marshal(reactors)))
		}
		name := filepath.Join(t.TempDir(), "chat.jsonl")
		must.Do(os.WriteFile(name, append(users.Bytes(), messages.Bytes()...), 0o600))

		hostKey := strings.Repeat("key", 11)
		withAdmin := chattest.WithServer(func(n *chat.Node) *grpc.Server {
			server := grpc.NewServer(grpc.MaxRecvMsgSize(1 << 20))
			n.RegisterAdmin(server)
			return server
		})
		c := chattest.New(t, 1, append(hostUsers(func(o *chat.Options) { o.HostKeys = []string{hostKey} }), withAdmin)...)
		summary, err := importer.Import(t.Context(), admin.New(c.Client(hostKey)), name, importer.Options{})
		assert.NoError(t, err)
		assert.Equal(t, 3, summary.Added)
	})
}

// TestImport_HiddenAudience: a large room does not show a late member who has
// written in its hidden history.
func TestImport_HiddenAudience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		noDirectory := hostUsers(func(o *chat.Options) { o.PublicDirectory = false })
		s := newShop(t, chattest.New(t, 1, noDirectory...))
		s.post("sam", client.ToRoom(s.room.ID), "secret")
		room := admin.Room{Key: "acme:order", Rules: &client.Rules{HideHistory: true}}
		for i := range state.MaxVisibleMembers {
			room.Members = append(room.Members, fmt.Sprintf("late%02d", i))
		}
		must.Get(s.app.EnsureRoom(ctx, room))
		name, _ := s.export(exporter.Options{})

		target := chattest.New(t, 1, noDirectory...)
		importFile(t, target, name)
		for _, c := range []*chattest.Cluster{s.Cluster, target} {
			id := must.Get(c.Leader().Admin().RoomByKey(ctx, room.Key)).ID
			assert.NotContains(t, fmt.Sprint(collect(c.Client("late00").Members(ctx, id))), "sam")
		}
	})
}

// TestImport_BansFirst: a banned user cannot join a public room whose import has
// stopped among its messages.
func TestImport_BansFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newShop(t, newCluster(t, 1))
		room := must.Get(s.Client("ann").CreateRoom(ctx, "lobby"))
		must.Do(s.Client("ann").Ban(ctx, room.ID, "sam"))
		s.post("ann", client.ToRoom(room.ID), "not for Sam")
		name, content := s.export(exporter.Options{})

		lines := slices.Collect(strings.Lines(content))
		last := slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "not for Sam") })
		must.Do(os.WriteFile(name, []byte(strings.Join(lines[1:last+1], "")), 0o600))
		target := newCluster(t, 1)
		importFile(t, target, name)

		_, err := target.Client("sam").JoinRoom(ctx, "lobby")
		assert.IsError(t, err, client.ErrNotAllowed)
	})
}
