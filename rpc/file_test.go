package rpc

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/transport"
)

// TestFilePacer: the transfers of one account keep the rate together, and delay
// the frame of another account by only one turn.
func TestFilePacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const transfers, frames = 20, 10
		p, start := newFilePacer(), time.Now()
		pass := func(account uint64) {
			ctx := context.WithValue(t.Context(), callerKey{}, state.Actor{Account: account})
			if err := p.wait(ctx, transport.FileFrameBytes); err != nil {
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
		frameTime := time.Second * transport.FileFrameBytes / fileBytesPerProcessor / time.Duration(runtime.GOMAXPROCS(0))
		if pass(2); time.Since(start) > 3*frameTime {
			t.Errorf("the other account has waited %v, and a frame takes %v", time.Since(start), frameTime)
		}
		if group.Wait(); time.Since(start) < frameTime*transfers*frames*9/10 {
			t.Errorf("all frames have taken %v, and one takes %v", time.Since(start), frameTime)
		}
	})
}

// FuzzFileGrant checks that only the exact token of a grant is accepted, and
// only with its key.
func FuzzFileGrant(f *testing.F) {
	key, grant := []byte("key"), fileGrant{state.Actor{Account: 1, Session: 2}, time.Unix(3, 0), true}
	valid := grant.sign(key)
	for _, token := range []string{valid, valid + "\n", valid[:40], "", grant.sign(nil), grant.sign([]byte("other"))} {
		f.Add(token)
	}
	f.Fuzz(func(t *testing.T, token string) {
		if got, ok := parseFileGrant(token, key); ok != (token == valid) || ok && got != grant {
			t.Errorf("got %+v, %v", got, ok)
		}
		if _, ok := parseFileGrant(token, nil); ok {
			t.Error("the token is valid for a file that does not exist")
		}
	})
}
