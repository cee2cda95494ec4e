package handler

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// The token in the URL of a file is a fileGrant with a MAC. Its key is in the
// record of the file. So all nodes can check the token, no other file accepts
// it, and the cluster needs no further secret. rpc/web/DESIGN.md has more.
//
// A drill has the same records as production. So a cluster that has never owned
// the bucket adds its ID to the key. The owner does not, because its URLs must
// outlive the restore at each deployment without a volume.

const (
	// maxFileURLs is the number of files in one call of BatchGetFileURLs.
	maxFileURLs = 100

	// urlPeriod is the time for which a session gets the same URL for a file.
	// The URL then works for another period.
	urlPeriod = 10 * time.Minute

	// grantBytes is the size of an encoded fileGrant, and macBytes that of its
	// MAC.
	grantBytes, macBytes = 25, 17

	// urlKeyBytes is the size of the key of the MAC.
	urlKeyBytes = 16
)

var errURLExpired = fmt.Errorf("%w: the URL has expired; get another one from BatchGetFileURLs",
	chaterr.ErrUnauthenticated)

// fileGrant lets the holder of a URL download a file in a session.
type fileGrant struct {
	caller state.Actor
	expiry time.Time

	// asksAuthorizer is true if the Authorizer allows the download without the
	// values in the context of a call, which the request for a URL lacks. It is
	// then asked about each download. Otherwise its answer to BatchGetFileURLs
	// counts until the expiry.
	asksAuthorizer bool
}

// sign returns the token of a grant. key is the URL key of the file.
func (g fileGrant) sign(key []byte) string {
	data := binary.BigEndian.AppendUint64(nil, g.caller.Account)
	data = binary.BigEndian.AppendUint64(data, g.caller.Session)
	data = binary.BigEndian.AppendUint64(data, uint64(g.expiry.Unix()))
	data = append(data, 0)
	if g.asksAuthorizer {
		data[grantBytes-1] = 1
	}

	mac := hmac.New(sha256.New, key)
	mac.Write(data)
	return base64.RawURLEncoding.EncodeToString(mac.Sum(data)[:grantBytes+macBytes])
}

// parseFileGrant reverses fileGrant.sign. ok is false unless the token was
// signed with the key, and always for an empty key.
func parseFileGrant(token string, key []byte) (g fileGrant, ok bool) {
	data, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(data) < grantBytes || len(key) == 0 {
		return g, false
	}

	g = fileGrant{
		caller:         state.Actor{Account: binary.BigEndian.Uint64(data), Session: binary.BigEndian.Uint64(data[8:])},
		expiry:         time.Unix(int64(binary.BigEndian.Uint64(data[16:])), 0),
		asksAuthorizer: data[grantBytes-1] == 1,
	}
	return g, hmac.Equal([]byte(g.sign(key)), []byte(token))
}

// scopeKey returns a URL key that only one cluster has. It returns the key itself
// if the key or the ID is empty.
func scopeKey(key []byte, clusterID string) []byte {
	if len(key) == 0 {
		return nil
	}
	return slices.Concat(key, []byte(clusterID))
}

// urlScope returns the ID of the cluster if it has never owned the bucket, and
// otherwise "".
func (s *Service) urlScope() (clusterID string, err error) {
	err = s.withView(func(v *state.View) error {
		_, owner, err := v.BucketGeneration()
		if owner != v.ClusterID() {
			clusterID = v.ClusterID()
		}
		return err
	})
	return clusterID, err
}

// fileGrantKey is the context key of the fileGrant of a download.
type fileGrantKey struct{}

func fileGrantFromContext(ctx context.Context) (g fileGrant, ok bool) {
	g, ok = ctx.Value(fileGrantKey{}).(fileGrant)
	return g, ok
}

// authenticateFileURL is authenticateCall for a download with a token in its
// URL. The download itself checks the session, in the newest state.
func (s *Service) authenticateFileURL(ctx context.Context, uri, token string) (context.Context, error) {
	id, _ := state.FileID(uri)
	var key []byte
	var clusterID string
	readKey := func(v *state.View) (err error) {
		clusterID = v.ClusterID()
		key, err = v.FileURLKey(id)
		return err
	}
	err := s.withView(readKey)
	if err == nil && key == nil && state.ValidFileID(id) { // the file may be newer than the state of this node
		if err = s.waitInShare(ctx, s.anonymousWaits, s.waitForNewestState); err == nil {
			err = s.withView(readKey)
		}
	}

	grant, ok := parseFileGrant(token, key)
	if !ok {
		grant, ok = parseFileGrant(token, scopeKey(key, clusterID))
	}
	_, now := s.options.Replica.Clock()
	switch {
	case err != nil:
		return nil, err
	case !ok:
		return nil, chaterr.ErrNoSuchFile
	case now.After(grant.expiry):
		return nil, errURLExpired
	}
	return s.withCaller(context.WithValue(ctx, fileGrantKey{}, grant), grant.caller)
}

func (s fileService) BatchGetFileURLs(
	ctx context.Context, r *chatpb.BatchGetFileURLsRequest,
) (*chatpb.BatchGetFileURLsResponse, error) {
	if n := len(r.Uris); n == 0 || n > maxFileURLs {
		return nil, grpcerr.Invalid("uris", "has %d URIs, but needs 1 to %d", n, maxFileURLs)
	}
	if err := s.options.Bucket.Exists(); err != nil {
		return nil, err
	}

	files, err := s.findFiles(ctx, r.Uris)
	if err != nil {
		return nil, err
	}
	urls, err := s.signFileURLs(ctx, files)
	return &chatpb.BatchGetFileURLsResponse{Urls: urls}, err
}

// signFileURLs returns the URLs of the files that the application lets the
// caller download. It asks about each file, because the application may reject
// a single one. The further questions are the same for all files of a room, so
// it does not ask them again after they were allowed.
func (s *Service) signFileURLs(ctx context.Context, files []state.File) (urls []*chatpb.FileURL, err error) {
	type place struct {
		access         state.FileAccess
		room, uploader uint64
	}
	grants := map[place]fileGrant{}

	scope, err := s.urlScope()
	if err != nil {
		return nil, err
	}

	for _, f := range files {
		p := place{access: f.Access, room: f.Room}
		if f.Room == 0 {
			p.uploader = f.Uploader
		}
		if _, ok := grants[p]; ok {
			err = s.askAboutFile(ctx, f, s.options.Authorizer, newDownloadAction(f))
		} else if err = s.authorizeDownload(ctx, f, s.options.Authorizer); err == nil {
			var grant fileGrant
			if grant, err = s.newFileGrant(ctx, f); err == nil {
				grants[p] = grant
			}
		}

		if err == nil {
			urls = append(urls, &chatpb.FileURL{
				Uri:        state.FileScheme + f.ID,
				Url:        fmt.Sprintf("files/%s?token=%s", f.ID, grants[p].sign(scopeKey(f.URLKey, scope))),
				ExpireTime: timestamppb.New(grants[p].expiry),
			})
		} else if !isRejection(ctx, err) { // a rejection only omits the file
			return nil, err
		}
	}
	return urls, nil
}

// newFileGrant returns the grant for a file that the caller may download.
func (s *Service) newFileGrant(ctx context.Context, f state.File) (fileGrant, error) {
	asksAuthorizer := false
	if !isPrivileged(ctx) && s.options.Authorizer != nil {
		err := s.authorizeDownload(ctx, f, s.tryWithoutValues)
		if err != nil && !errors.Is(err, errNeedsValues) {
			return fileGrant{}, err
		}
		asksAuthorizer = err == nil
	}

	_, now := s.options.Replica.Clock()
	return fileGrant{
		caller:         callerFromContext(ctx),
		expiry:         now.Truncate(urlPeriod).Add(2 * urlPeriod),
		asksAuthorizer: asksAuthorizer,
	}, nil
}

// tryWithoutValues is authorizeWithoutValues for an action that the Authorizer
// has just allowed. It returns errNeedsValues if only the values make the
// difference.
//
// An Authorizer that relies on a value may fail or panic. That can also come
// from an outage, which must not exempt a URL from the Authorizer. So it counts
// only if it recurs after a call with the values has succeeded.
func (s *Service) tryWithoutValues(ctx context.Context, a Action) error {
	ask := func(ctx context.Context) error { return s.authorizeWithoutValues(ctx, a) }
	isRejected, err := tryHook(ctx, "Authorizer", ask)
	if err != nil && !isRejected {
		if err := s.options.Authorizer(ctx, a); err != nil {
			return err
		}
		_, err = tryHook(ctx, "Authorizer", ask)
	}

	if err != nil {
		return errNeedsValues
	}
	return nil
}

var errNeedsValues = &chaterr.HookError{Err: errors.New("the Authorizer needs the context of a call")}

// authorizeWithoutValues calls the Authorizer with a context that has no
// values.
func (s *Service) authorizeWithoutValues(ctx context.Context, a Action) error {
	if s.options.Authorizer == nil { // another node has signed the URL
		return nil
	}
	return s.options.Authorizer(contextWithoutValues{ctx}, a)
}

type contextWithoutValues struct{ context.Context }

func (contextWithoutValues) Value(any) any { return nil }
