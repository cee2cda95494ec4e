// Package linkpreview adds the title and the description of a linked page to
// the messages of users. Wrap the BeforeCommit hook of each node, even if that
// hook is nil:
//
//	options.BeforeCommit = linkpreview.Wrap(options.BeforeCommit, logger)
//
// The node requests the first link of a message before it commits the message,
// so the linked site sees a request from the node. Readers contact nobody. The
// preview is an attachment; see [client.Attachment.IsLinkPreview].
//
// Users choose the links, which invites server-side request forgery (SSRF). So
// the package connects only to public addresses on the ports 80 and 443, and
// never through a proxy. It waits for at most one second. If anything fails,
// the message is sent without a preview.
//
// examples/docs/howto/link-previews.md has all rules and limits.
package linkpreview

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const (
	// timeout is the longest time for which a preview delays its message.
	timeout = time.Second

	// A node runs up to maxFetches fetches at once, and maxUserFetches of them
	// for one user. Up to maxWaiting further fetches wait for their turn.
	maxFetches, maxUserFetches, maxWaiting = 16, 2, 256

	// fetchesPerMinute is the rate limit of a user, and also its burst.
	fetchesPerMinute = 20

	// The cache keeps up to cacheSize pages, each for cacheTime.
	cacheSize = 1024
	cacheTime = time.Hour
)

// Wrap returns a hook that calls your hook, and then adds a preview of the
// first link in the message. So a message that your hook rejects causes no
// request, and a link that it removes gets no preview. If your hook adds a
// preview itself, that preview stays, and nothing is requested.
//
// hook and logger may be nil. The logger receives the reasons for missing
// previews at the level Info. Call Wrap once for each node, because the result
// holds the rate limits.
func Wrap(hook chat.BeforeCommit, logger *zap.Logger) chat.BeforeCommit {
	return newPreviewer(hook, logger, newPublicDialer().DialContext).beforeCommit
}

// previewer has the state of the hook that Wrap returns.
type previewer struct {
	hook    chat.BeforeCommit // may be nil
	log     *zap.Logger
	dial    dialFunc
	rates   *limit.Rates[string]     // by user
	fetches *limit.FairQueue[string] // by user

	// cache lets a retry or an edit keep its preview without another request.
	cache *lru.Cache[cacheKey, cachedPage]
}

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// cacheKey contains the user. Otherwise the speed of a send would reveal
// whether somebody else has sent the same link.
type cacheKey struct{ user, link string }

// cachedPage has a timer that removes it. Otherwise a quiet node would keep the
// links of deleted messages and of erased users.
type cachedPage struct {
	page
	expiry *time.Timer
}

func newPreviewer(hook chat.BeforeCommit, logger *zap.Logger, dial dialFunc) *previewer {
	stopTimer := func(_ cacheKey, c cachedPage) { c.expiry.Stop() }
	cache, _ := lru.NewWithEvict(cacheSize, stopTimer) // fails only for a size below 1
	return &previewer{
		hook:    hook,
		log:     cmp.Or(logger, zap.NewNop()),
		dial:    dial,
		rates:   limit.NewRates[string](fetchesPerMinute, time.Minute, time.Minute),
		fetches: limit.NewFairQueue[string](maxFetches, maxUserFetches, maxWaiting),
		cache:   cache,
	}
}

func (p *previewer) beforeCommit(ctx context.Context, a chat.Action, d *client.Draft) error {
	if p.hook != nil {
		if err := p.hook(ctx, a, d); err != nil {
			return err
		}
	}
	if !wantsPreview(a, d) {
		return nil
	}

	link := firstLink(d.Text)
	if link == nil {
		return nil
	}

	if page := p.loadPage(ctx, a.User, link); page.title != "" {
		d.Attachments = append(d.Attachments, client.Attachment{
			URI:       link.String(),
			MediaType: client.LinkPreviewType,
			Name:      page.title,
			Data:      page.description,
		})
	}
	return nil
}

// wantsPreview reports whether a message gets a preview if it has a link.
func wantsPreview(a chat.Action, d *client.Draft) bool {
	send, _ := a.Request.(*chatpb.SendRequest)
	switch {
	case send.GetStream(): // the first text may end in the middle of a link
		return false
	case d.Type != "": // clients show a card instead of the text
		return false
	case len(d.Attachments) >= state.MaxAttachments:
		return false
	default:
		return !slices.ContainsFunc(d.Attachments, client.Attachment.IsLinkPreview)
	}
}

// loadPage returns the page at a link from the cache, or fetches it within the
// limits. After a failure, it returns the zero page.
func (p *previewer) loadPage(ctx context.Context, user string, link *url.URL) page {
	key := cacheKey{user, link.String()}
	if cached, ok := p.cache.Get(key); ok {
		return cached.page
	}

	// The room's rules decide only after this hook, so the rate also limits
	// users who may not send at all.
	if p.rates.Take(user) > 0 {
		return page{}
	}

	// A call with a short deadline needs some of its time for the commit.
	wait := timeout
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()

	var fetched page
	err := p.fetches.Do(ctx, user, func() (err error) {
		fetched, err = fetchPage(ctx, p.dial, link)
		return err
	})
	if err != nil {
		p.log.Info("a link gets no preview", zap.String("reason", describeError(err)))
		return page{}
	}

	expiry := time.AfterFunc(cacheTime, func() { p.cache.Remove(key) })
	p.cache.Add(key, cachedPage{fetched, expiry})
	return fetched
}
