package handler

import (
	"context"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/methodkind"
)

// cursorKey is the key of response metadata; see AccountService in raftchat.v1.
const cursorKey = "chat-cursor"

// cursorBeforeRead returns a cursor whose events the response to a read will
// include, or "" for any other method. The index of a response cannot serve for
// that, because it is taken after the read.
func (s *Service) cursorBeforeRead(method string) string {
	if accessOf(method) != accessRead || !methodkind.Of(method).IsRead() {
		return ""
	}

	id := s.clusterID()
	if id == "" {
		return ""
	}
	return cursor.Cursor{Cluster: id, Position: cursor.EndOf(s.options.Replica.Applied())}.String()
}

// clusterID returns "" until the cluster has formed. The ID then never changes.
func (s *Service) clusterID() string {
	if id := s.knownCluster.Load(); id != nil {
		return *id
	}

	var id string
	err := s.withView(func(v *state.View) error {
		id = v.ClusterID()
		return nil
	})
	if err != nil || id == "" {
		return ""
	}
	s.knownCluster.Store(&id)
	return id
}

// sendPosition tells the client which log entry a later call needs to see the
// result of this one, and the result of cursorBeforeRead. An interceptor may have
// sent the header already.
func (s *Service) sendPosition(ctx context.Context, beforeRead string) {
	md := metadata.Pairs(indexKey, strconv.FormatUint(s.options.Replica.Applied(), 10))
	if beforeRead != "" {
		md.Set(cursorKey, beforeRead)
	}
	if err := grpc.SetHeader(ctx, md); err != nil {
		_ = grpc.SetTrailer(ctx, md) // a call that has succeeded must not fail on its metadata
	}
}
