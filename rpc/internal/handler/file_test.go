package handler

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

type uploadClient = grpc.ClientStreamingClient[chatpb.UploadFileRequest, chatpb.UploadFileResponse]

// beginUpload announces a file of two bytes, and lets the node handle that.
func (h *testHost) beginUpload(ctx context.Context, user testUser) uploadClient {
	h.t.Helper()
	stream, err := chatpb.NewFileServiceClient(h.conn).UploadFile(user.withToken(ctx))
	assert.NoError(h.t, err)
	h.sendUploadFrame(stream, &chatpb.UploadFileRequest{SizeBytes: 2})
	return stream
}

// sendUploadFrame leaves a rejection to CloseAndRecv.
func (h *testHost) sendUploadFrame(stream uploadClient, frame *chatpb.UploadFileRequest) {
	h.t.Helper()
	if err := stream.Send(frame); err != nil && !errors.Is(err, io.EOF) {
		h.t.Fatal(err)
	}
	time.Sleep(time.Second)
}

// wantFiles checks the number of running uploads, and that of the files which
// use quota.
func (h *testHost) wantFiles(running int, files int64) {
	h.t.Helper()
	var usage state.FileUsage
	err := h.withView(func(v *state.View) (err error) {
		usage, err = v.FileUsage(0)
		return err
	})
	if uploads, _ := h.Transfers(); uploads.Running != running || usage.Files != files || err != nil {
		h.t.Errorf("got %d uploads, %d files and %v, want %d and %d", uploads.Running, usage.Files, err, running, files)
	}
}

// TestUpload_Eviction: on a full node, the account with the most uploads loses
// its newest one, which frees its quota.
func TestUpload_Eviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.uploads.shares = limit.NewShares[uint64](2)
		mallory := h.newUser("mallory")
		older := h.beginUpload(t.Context(), mallory)
		newer := h.beginUpload(t.Context(), mallory)
		ofAlice := h.beginUpload(t.Context(), h.newUser("alice"))
		h.wantFiles(2, 2)

		_, err := newer.CloseAndRecv()
		wantStatus(t, "the newest upload", err, codes.ResourceExhausted, "OVERLOADED")
		for _, stream := range []uploadClient{older, ofAlice} {
			h.sendUploadFrame(stream, &chatpb.UploadFileRequest{Data: []byte("ab")})
			if _, err := stream.CloseAndRecv(); err != nil {
				t.Error(err)
			}
		}
	})
}

// TestUpload_DisabledAccount: an operator can free the places of slow uploads.
func TestUpload_DisabledAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		stream := h.beginUpload(t.Context(), h.newUser("mallory"))

		h.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "mallory", Disabled: new(true)})
		time.Sleep(accessCheckInterval)
		h.sendUploadFrame(stream, &chatpb.UploadFileRequest{Data: []byte("a")})
		h.wantFiles(0, 0)
		_, err := stream.CloseAndRecv()
		wantStatus(t, "the upload", err, codes.Unauthenticated, "UNAUTHENTICATED")
	})
}

// slowReservations applies each reservation a second late, as a leader does
// when the account has other commands in its queue.
type slowReservations struct{ *fakeReplica }

func (r slowReservations) Propose(ctx context.Context, c *state.Command) (*state.Result, error) {
	if c.Kind != fsmpb.Kind_KIND_RESERVE_FILE {
		return r.fakeReplica.Propose(ctx, c)
	}

	done := make(chan struct{})
	var late *state.Result
	time.AfterFunc(time.Second, func() {
		defer close(done)
		late, _ = r.fakeReplica.Propose(r.t.Context(), c) // the test sets no fault
	})
	select {
	case <-done:
		return late, nil
	case <-ctx.Done():
		return nil, chaterr.ErrUnknownOutcome
	}
}

// TestUpload_CanceledReservation: an upload that is canceled immediately uses
// no quota, and causes no further command if its reservation is rejected.
func TestUpload_CanceledReservation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		h.options.Replica = slowReservations{h.fakeReplica}

		for _, tt := range []struct {
			quota    int64
			commands uint64
		}{{2, 2}, {1, 1}} {
			before := h.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "alice", FileQuotaBytes: &tt.quota}).Index
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
			h.beginUpload(ctx, alice)
			time.Sleep(time.Second)
			cancel()

			h.wantFiles(0, 0)
			if h.Applied()-before != tt.commands {
				t.Errorf("got %d commands, want %d", h.Applied()-before, tt.commands)
			}
		}
	})
}

// TestFileURLs_RejectedFile: the answer of the Authorizer about one file does
// not count for the other files of its room.
func TestFileURLs_RejectedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "room"}).Room

		var uris []string
		for i := range 4 {
			id := statetest.FileID(i)
			uris = append(uris, state.FileScheme+id)
			h.mustPropose(alice.Actor, &state.ReserveFile{Id: id})
			h.mustPropose(alice.Actor, &state.ConfirmFile{Id: id, Sha256: make([]byte, 32)})
			h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), Attachments: []*state.Attachment{{Uri: uris[i]}}})
		}

		h.options.Authorizer = func(_ context.Context, a Action) error {
			if r, ok := a.Request.(*chatpb.DownloadFileRequest); ok && (r.Uri == uris[0] || r.Uri == uris[2]) {
				return newRejection("malware")
			}
			return nil
		}

		response, err := chatpb.NewFileServiceClient(h.conn).BatchGetFileURLs(
			alice.withToken(t.Context()), &chatpb.BatchGetFileURLsRequest{Uris: uris})
		if got := response.GetUrls(); len(got) != 2 || got[0].Uri != uris[1] || got[1].Uri != uris[3] {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

// TestFileURLs_AuthorizerFails: a failure while a URL is signed does not exempt
// that URL from the Authorizer. An Authorizer that fails without the values of a
// call still gets its URLs.
func TestFileURLs_AuthorizerFails(t *testing.T) {
	for name, fail := range map[string]func() error{
		"error":  func() error { return errors.New("connection refused") },
		"status": func() error { return gstatus.Error(codes.NotFound, "no such table") },
		"panic":  func() error { panic("no rows") },
	} {
		t.Run(name, func(t *testing.T) { testFileURLsWithFailure(t, fail) })
	}
}

func testFileURLsWithFailure(t *testing.T, fail func() error) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "room"}).Room
		id := statetest.FileID(0)
		uri := state.FileScheme + id
		h.mustPropose(alice.Actor, &state.ReserveFile{Id: id})
		h.mustPropose(alice.Actor, &state.ConfirmFile{Id: id, Sha256: make([]byte, 32)})
		h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), Attachments: []*state.Attachment{{Uri: uri}}})

		// sign returns the URL, while each call of the hook fails for which fails is true.
		sign := func(fails func(ctx context.Context, call int) bool) (string, error) {
			calls := 0
			h.options.Authorizer = func(ctx context.Context, _ Action) error {
				calls++
				if fails(ctx, calls) {
					return fail()
				}
				return nil
			}
			response, err := chatpb.NewFileServiceClient(h.conn).BatchGetFileURLs(
				alice.withToken(t.Context()), &chatpb.BatchGetFileURLsRequest{Uris: []string{uri}})
			if err != nil {
				return "", err
			}
			if len(response.Urls) != 1 {
				t.Fatalf("got %v, want one URL", response.Urls)
			}
			return response.Urls[0].Url, nil
		}

		asking, err := sign(func(context.Context, int) bool { return false })
		if err != nil {
			t.Fatal(err)
		}
		for first := 1; first <= 6; first++ {
			for _, length := range []int{1, 2, 100} {
				url, err := sign(func(_ context.Context, call int) bool { return call >= first && call < first+length })
				if url != asking && gstatus.Code(err) != codes.Unavailable {
					t.Errorf("%d failures from call %d on: got %q, %v, want %q or UNAVAILABLE", length, first, url, err, asking)
				}
			}
		}

		url, err := sign(func(ctx context.Context, _ int) bool { return callerFromContext(ctx).Account == 0 })
		if err != nil || url == asking {
			t.Errorf("a hook that needs values: got %q, %v, want a URL that does not ask it", url, err)
		}
	})
}

// TestFilePacer: the transfers of one account keep the rate together, and delay
// the frame of another account by only one frame.
func TestFilePacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const transfers, frames = 20, 10
		p := newFilePacer()
		start := time.Now()
		pass := func(account uint64) {
			ctx := context.WithValue(t.Context(), callerKey{}, state.Actor{Account: account})
			if err := p.wait(ctx, httpcall.FileFrameBytes); err != nil {
				t.Error(err)
			}
		}

		var group sync.WaitGroup
		for range transfers {
			group.Go(func() {
				for range frames {
					pass(1)
				}
			})
		}
		synctest.Wait()

		frameTime := time.Second * httpcall.FileFrameBytes / fileBytesPerCPU / time.Duration(runtime.GOMAXPROCS(0))
		pass(2)
		if time.Since(start) > 3*frameTime {
			t.Errorf("the other account has waited %v, and a frame takes %v", time.Since(start), frameTime)
		}

		group.Wait()
		if time.Since(start) < frameTime*transfers*frames*9/10 {
			t.Errorf("all frames have taken %v, and one takes %v", time.Since(start), frameTime)
		}
	})
}

// FuzzFileGrant checks that only the exact token of a grant is accepted, and
// only with its key.
func FuzzFileGrant(f *testing.F) {
	key := []byte("key")
	grant := fileGrant{state.Actor{Account: 1, Session: 2}, time.Unix(3, 0), true}
	valid := grant.sign(key)
	for _, token := range []string{valid, valid + "\n", valid[:40], "", grant.sign(nil), grant.sign([]byte("other"))} {
		f.Add(token)
	}

	f.Fuzz(func(t *testing.T, token string) {
		if got, ok := parseFileGrant(token, key); ok != (token == valid) || (ok && got != grant) {
			t.Errorf("got %+v, %v", got, ok)
		}
		if _, ok := parseFileGrant(token, nil); ok {
			t.Error("the token is valid for a file that does not exist")
		}
	})
}

// TestReleasedFormat pins what other versions must compute in the same way: the
// token in the URL of a file, the key of an object, and the hash by which a
// retried import finds its messages.
func TestReleasedFormat(t *testing.T) {
	grant := fileGrant{state.Actor{Account: 1, Session: 2}, time.Unix(3, 0), true}
	if got := grant.sign([]byte("key")); got != "AAAAAAAAAAEAAAAAAAAAAgAAAAAAAAADAfrGtCQqtzu7VEBWLhh8sb8C" {
		t.Errorf("the token is %s", got)
	}
	if state.FileKeyPrefix != "files/" || importKey("id") != 0xa56145270ce6b3be {
		t.Errorf("got the prefix %s and the key %#x", state.FileKeyPrefix, importKey("id"))
	}
}
