//go:build unix

package browsertest

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/s3test"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

const (
	// outageTime is how long the bucket fails. The old process gets its signal
	// after outageLead, so it has acknowledged messages that the bucket lacks.
	outageTime = 10 * time.Second
	outageLead = 2 * time.Second

	// typingPause is the time between two messages.
	typingPause = 250 * time.Millisecond

	// backlogAge is minAge of backlog.ts. A list that has missed an older message
	// stays at that message, and does not follow to the end.
	backlogAge = 10 * time.Second
)

// platform runs the shop as one process, and replaces it at each deployment.
type platform struct {
	t         *testing.T
	program   string
	env       []string
	volume    string // "" gives each process an empty directory
	process   *testproc.Process
	outageEnd atomic.Int64 // in Unix nanoseconds
}

// startPlatform starts the shop, and returns its URL.
func startPlatform(t *testing.T, program string, s3 *s3test.Server, hasVolume bool) (*platform, string) {
	t.Helper()
	p := &platform{t: t, program: program}
	if hasVolume {
		p.volume = t.TempDir()
	}

	target, err := url.Parse(s3.Endpoint)
	assert.NoError(t, err)
	forward := httputil.NewSingleHostReverseProxy(target) // keeps the host, which is signed
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if time.Now().UnixNano() < p.outageEnd.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)

	port := testport.One(t)
	p.env = append(os.Environ(),
		"AWS_ACCESS_KEY_ID="+s3.AccessKey,
		"AWS_SECRET_ACCESS_KEY="+s3.SecretKey,
		"SHOP_ADDRESS=127.0.0.1:"+port,
		"SHOP_BUCKET="+strings.Replace(s3.URL(randomName()), s3.Endpoint, proxy.URL, 1),
		"SHOP_TOKEN_KEY=the key with which the shop of this test signs",
		"SHOP_DATA_DIR="+p.volume,
		"SHOP_MAIL_DELAY=1h")
	t.Cleanup(func() {
		if p.process != nil {
			p.process.Kill()
		}
	})

	assert.NoError(t, p.start())
	return p, "http://localhost:" + port
}

// start starts a process, and waits until it serves.
func (p *platform) start() error {
	cmd := exec.CommandContext(p.t.Context(), p.program)
	cmd.Env = append(p.env, "TMPDIR="+p.t.TempDir())
	cmd.Stderr = p.t.Output()
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if p.process, err = testproc.Launch(cmd); err != nil { // Start is only for the goroutine of the test
		return err
	}

	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		return fmt.Errorf("the shop has not opened: %w", err)
	}
	return nil
}

// deploy stops the process, waits for its exit, and starts the next one.
func (p *platform) deploy(hasOutage bool) error {
	if hasOutage {
		p.outageEnd.Store(time.Now().Add(outageTime).UnixNano())
		time.Sleep(outageLead)
	}

	if err := p.process.Stop(syscall.SIGTERM); err != nil {
		return fmt.Errorf("stop the shop: %w", err)
	}
	return p.start()
}

// TestDeployments: the shop is deployed again and again, also while its bucket
// fails. A buyer types messages all the time, and the seller has a draft. Each
// message arrives once, the draft stays, and the seller's list follows the new
// messages by itself.
func TestDeployments(t *testing.T) {
	waits.enter(t)
	needBrowser(t)
	s3 := s3test.StartMinIOWithoutEnv(t)
	program := testproc.Program(t, "examples/embed")

	deployments := heavy.Choose(2, 20)
	for name, hasVolume := range map[string]bool{"with a volume": true, "without a volume": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, address := startPlatform(t, program, s3, hasVolume)
			s := shop{t: t, url: address}
			alice := s.logIn("Alice")
			alice.click("button", "Order a book")
			alice.focus("[part=input]", "")
			sam := s.logIn("Sam's Books")
			sam.click("header a", "Messages")
			sam.click("[part~=room-entry]", "") // an unread room does not open by itself
			sam.write("[part=input]", "a draft")

			var want []string
			say := func() (text string) {
				text = fmt.Sprint("message ", len(want)+1)
				want = append(want, text)
				alice.insertText(text)
				alice.press("Enter")
				return text
			}

			// A list that fits on the screen would always be at its end.
			for !eval[bool](t, sam, `$(".scroll").scrollTop > 0`) {
				sam.waitForEnd(say())
			}

			for i := 1; i <= deployments; i++ {
				hasOutage := heavy.Choose(i == deployments && !hasVolume, i%5 == 0)
				start := time.Now()
				deployed := make(chan error, 1)
				go func() { deployed <- p.deploy(hasOutage) }()
				for len(deployed) == 0 {
					say()
					time.Sleep(typingPause)
				}
				assert.NoError(t, <-deployed, "deployment %d", i)

				newest := say()
				alice.hasOnce(newest)

				// Only after a long deployment may the seller have to jump to the end.
				sam.waitFor(`import("/chat/ui.js").then((ui) => ui.session.mirror.rooms[0]?.last?.text === %s)`, quote(newest))
				if time.Since(start) >= backlogAge {
					sam.run(`$("chat-timeline").showNewest()`)
				}
				sam.waitForEnd(newest)
				sam.hasOnce(newest)

				// After any deployment, the list follows the next message.
				sam.waitForEnd(say())
				sam.expect(`$focused().value`, "a draft")
			}

			// A page shows only the newest messages, and the first one is a card.
			got := eval[[]string](t, sam, `import("/chat/ui.js").then(async ({ session: { client, mirror } }) => {
			  const texts = [], request = { target: { to: { case: "roomId", value: mirror.rooms[0].key } } };
			  do {
			    const page = await client.messages.listMessages(request);
			    texts.push(...page.messages.map((m) => m.text));
			    request.pageToken = page.nextPageToken;
			  } while (request.pageToken);
			  return texts.reverse().slice(1);
			})`)
			assert.Equal(t, want, got)
			alice.misses(".row.pending", "")
			t.Logf("%d messages in %d deployments", len(want), deployments)
		})
	}
}
