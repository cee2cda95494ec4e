package handler

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"

	"google.golang.org/grpc/peer"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// The calls of operators have no streams, but a bucket takes an object in one
// piece. So an ordinary upload runs in a goroutine, and each call of ImportFile
// passes it one frame. The upload has its usual limits, and thus ends by itself
// if the next call does not come.

var errUnknownPart = fmt.Errorf("%w: this node does not expect this part of a file; "+
	"restart the file, and send all its parts to one node", chaterr.ErrNoSuchFile)

// importUpload is a file of an import that is on its way to the bucket.
type importUpload struct {
	frames       chan *chatpb.UploadFileRequest // closed after the last one
	offset, size uint64                         // in bytes

	done chan struct{} // closed when the fields below are set
	file *chatpb.Attachment
	err  error
}

func (s hostService) ImportFile(
	ctx context.Context, r *adminpb.ImportFileRequest,
) (*adminpb.ImportFileResponse, error) {
	u, err := s.takeImportUpload(ctx, r)
	if err != nil {
		return nil, err
	}

	frame := &chatpb.UploadFileRequest{Name: r.Name, SizeBytes: r.SizeBytes, MediaType: r.MediaType, Data: r.Data}
	select {
	case u.frames <- frame:
	case <-u.done:
		return nil, u.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	u.offset += uint64(len(r.Data))
	if u.offset < u.size {
		return &adminpb.ImportFileResponse{UploadId: s.parkImportUpload(u)}, nil
	}

	close(u.frames)
	select {
	case <-u.done:
		return &adminpb.ImportFileResponse{Attachment: u.file}, u.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// takeImportUpload begins an upload, or returns the one that waits for a part.
// No other call has that upload until parkImportUpload.
func (s *Service) takeImportUpload(ctx context.Context, r *adminpb.ImportFileRequest) (*importUpload, error) {
	if r.UploadId == "" && r.Offset == 0 {
		return s.beginImportUpload(ctx, r.SizeBytes)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.importUploads[r.UploadId]
	if u == nil || u.offset != r.Offset {
		return nil, errUnknownPart
	}
	delete(s.importUploads, r.UploadId)
	return u, nil
}

// parkImportUpload returns the ID by which the next call finds an upload. It
// also forgets the uploads that have ended, so maxUploads limits their number.
func (s *Service) parkImportUpload(u *importUpload) (id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.importUploads, func(_ string, u *importUpload) bool { return wait.IsClosed(u.done) })

	id = rand.Text()
	s.importUploads[id] = u
	return id
}

// beginImportUpload starts the goroutine of an upload. It counts as a call, so
// that Drain waits for its end.
func (s *Service) beginImportUpload(call context.Context, size uint64) (*importUpload, error) {
	gate := s.gateOf(call)
	if err := gate.beginCall(); err != nil {
		return nil, err
	}

	// The upload outlives the call, and keeps only whose it is.
	ctx := context.Background()
	if caller, ok := peer.FromContext(call); ok {
		ctx = peer.NewContext(ctx, caller)
	}

	u := &importUpload{frames: make(chan *chatpb.UploadFileRequest), size: size, done: make(chan struct{})}
	go func() {
		defer gate.endCall()
		defer close(u.done)

		const method = adminpb.HostService_ImportFile_FullMethodName
		u.err = s.runWithRecover(method, func() error {
			return s.runTransfer(ctx, s.uploads, method, u.run)
		})
	}()
	return u, nil
}

func (u *importUpload) run(t *transfer) error {
	receive := func() (*chatpb.UploadFileRequest, error) {
		select {
		case frame, ok := <-u.frames:
			if !ok {
				return nil, io.EOF
			}
			return frame, nil
		case <-t.ctx.Done():
			return nil, context.Cause(t.ctx)
		}
	}

	file := &upload{transfer: t, receive: receive, hash: sha256.New()}
	err := file.run()
	u.file = toFileAttachment(file.file)
	return err
}
