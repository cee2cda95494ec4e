package handler

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/background"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/mediatype"
)

const (
	// maxUploadFrameBytes limits the data in one frame of an upload.
	maxUploadFrameBytes = 256 << 10

	// confirmTime is how long an upload waits for a leader when its content is
	// in the bucket. The client would have to send all of it again.
	confirmTime = 30 * time.Second

	// abandonTime is how long a failed upload tries to free its quota. After
	// that, the reservation stays until it expires.
	abandonTime = 10 * time.Second
)

// UploadFile reserves a record, streams the content to the bucket, and confirms
// the record. So the bucket never has an object that the state does not know,
// and the state never offers a file that the bucket does not have.
func (s fileService) UploadFile(
	stream grpc.ClientStreamingServer[chatpb.UploadFileRequest, chatpb.UploadFileResponse],
) error {
	const method = chatpb.FileService_UploadFile_FullMethodName
	err := s.runTransfer(stream.Context(), s.uploads, method, func(t *transfer) error {
		u := &upload{transfer: t, receive: stream.Recv, hash: sha256.New()}
		if err := u.run(); err != nil {
			return err
		}
		return stream.SendAndClose(&chatpb.UploadFileResponse{Attachment: toFileAttachment(u.file)})
	})
	return s.retryIfHostUser(stream.Context(), err)
}

// upload is one call of UploadFile. As an [io.Reader], it has the content of
// the file, and fails if that differs from the announced size.
type upload struct {
	*transfer
	receive func() (*chatpb.UploadFileRequest, error)
	roomID  string
	file    state.File

	data     []byte    // of the last frame, and not read yet
	read     int64     // number of bytes
	verifier io.Writer // finds the media type
	hash     hash.Hash
	hasBegun bool // Read was called
}

func (u *upload) run() error {
	if err := u.receiveDescription(); err != nil {
		return err
	}
	if err := u.authorize(); err != nil {
		return err
	}
	if err := u.checkRoom(); err != nil {
		return err
	}

	key := make([]byte, urlKeyBytes)
	_, _ = rand.Read(key) // never fails
	err := u.proposeFor(electionTime, &state.ReserveFile{
		Id:        u.file.ID,
		Name:      u.file.Name,
		SizeBytes: uint64(u.file.Size),
		UrlKey:    key,
	})
	if err == nil {
		err = u.store()
	} else if !errors.Is(err, chaterr.ErrUnknownOutcome) {
		return u.explainRejection(err)
	}
	if err != nil {
		u.abandon()
	}
	return err
}

// explainRejection adds the limit to the error about a file that is too large.
func (u *upload) explainRejection(rejection error) error {
	if !errors.Is(rejection, chaterr.ErrFileTooLarge) {
		return rejection
	}
	return u.withView(func(v *state.View) error {
		settings, err := v.Settings()
		if err != nil {
			return rejection
		}
		return fmt.Errorf("%w (the limit is %d bytes)", rejection, settings.GetMaxFileBytes())
	})
}

// receiveDescription receives and validates the first frame.
func (u *upload) receiveDescription() error {
	r, err := u.receiveFrame()
	if errors.Is(err, io.EOF) {
		return grpcerr.Invalid("request", "has no frame; send one with name and size_bytes")
	}
	if err != nil {
		return err
	}

	u.roomID = r.RoomId
	u.file = state.File{
		ID:   strings.ToLower(rand.Text()),
		Name: cleanFileName(r.Name),
		Size: int64(min(r.SizeBytes, math.MaxInt64)),
	}
	if err := cmp.Or(
		checkSize("name", u.file.Name, state.MaxDisplayName),
		checkSize("media_type", r.MediaType, state.MaxDisplayName),
	); err != nil {
		return err
	}

	u.file.MediaType = mediatype.Claimed(r.MediaType, u.file.Name)
	if r.RoomId != "" {
		_, err = parseRoomID(r.RoomId)
	}
	return err
}

// authorize asks the application about the file.
func (u *upload) authorize() error {
	_, err := u.authorizeByHook(u.ctx, u.method, &chatpb.UploadFileRequest{
		Name:      u.file.Name,
		SizeBytes: uint64(u.file.Size),
		MediaType: u.file.MediaType,
		RoomId:    u.roomID,
	})
	return err
}

// checkRoom spares a user the transfer of a file for a room that the user is
// not in. The send of the message has the binding check.
func (u *upload) checkRoom() error {
	if u.roomID == "" {
		return nil
	}

	room, _ := parseRoomID(u.roomID) // receiveDescription has checked it
	check := func(v *state.View) error {
		_, err := v.LastSeq(callerFromContext(u.ctx).Account, room)
		return err
	}
	if u.withView(check) == nil {
		return nil
	}

	if err := u.waitForNewestState(u.ctx); err != nil { // the user may just have joined
		return err
	}
	return u.withView(check)
}

// store transfers the content of a reserved file, and confirms the file.
func (u *upload) store() error {
	verifier, finish := mediatype.Start(u.file.MediaType)
	u.verifier = verifier

	// Before it reads, the bucket may need the leader to check its owner.
	var putErr error
	err := retryForLeader(u.ctx, electionTime, func() error {
		putErr = u.options.Bucket.Put(u.ctx, state.FileKeyPrefix+u.file.ID, u, u.file.Size)
		if u.hasBegun {
			return nil
		}
		return putErr
	})
	verified := finish()
	if err != nil || putErr != nil {
		return putErr
	}

	u.file.SHA256 = u.hash.Sum(nil)
	// Otherwise a false type would evade the rules of the application.
	if verified.Type != u.file.MediaType {
		u.file.MediaType = verified.Type
		if err := u.authorize(); err != nil {
			return err
		}
	}

	return u.proposeFor(confirmTime, &state.ConfirmFile{
		Id:        u.file.ID,
		Sha256:    u.file.SHA256,
		MediaType: u.file.MediaType,
		Width:     verified.Width,
		Height:    verified.Height,
	})
}

// proposeFor proposes an idempotent command, and waits up to limit for a
// leader.
//
// The end of the call does not end an attempt. Otherwise the command of abandon
// could overtake the reservation, which would then use quota for a day. And a
// client could cause that command, which has no rate limit, without a
// reservation.
func (u *upload) proposeFor(limit time.Duration, payload proto.Message) error {
	return retryForLeader(u.ctx, limit, func() error {
		_, err := u.proposeCommand(context.WithoutCancel(u.ctx), "", payload)
		return err
	})
}

// abandon frees the quota of a failed upload, and lets the leader delete what
// the bucket may have. The call and its session may have ended.
func (u *upload) abandon() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abandonTime)
	defer cancel()

	if err := retryForLeader(ctx, abandonTime, func() error {
		c := newOwnCommand(state.Actor{}, &state.AbandonFiles{Ids: []string{u.file.ID}})
		_, err := u.options.Replica.Propose(background.Mark(ctx), c) // the state never rejects it
		return err
	}); err != nil {
		u.logUnstored("end of a failed upload", callerFromContext(ctx).Account, err)
	}
}

// Read implements [io.Reader].
func (u *upload) Read(p []byte) (int, error) {
	u.hasBegun = true
	for len(u.data) == 0 {
		_, err := u.receiveFrame()
		if errors.Is(err, io.EOF) && u.read < u.file.Size {
			err = grpcerr.Invalid("size_bytes", "is %d, but the content ended after %d bytes", u.file.Size, u.read)
		}
		if err != nil {
			return 0, err
		}
	}
	if int64(len(u.data)) > u.file.Size-u.read {
		return 0, grpcerr.Invalid("size_bytes", "is %d, but the content is longer; send the exact size", u.file.Size)
	}

	n := copy(p, u.data)
	u.data = u.data[n:]
	u.read += int64(n)
	_, _ = u.verifier.Write(p[:n]) // fails after the header
	u.hash.Write(p[:n])
	return n, nil
}

// receiveFrame receives the next frame, and puts its data into u.data. It
// returns io.EOF after the last frame.
func (u *upload) receiveFrame() (*chatpb.UploadFileRequest, error) {
	var frame *chatpb.UploadFileRequest
	if err := u.waitForClient(func() (err error) {
		frame, err = u.receive()
		return err
	}); err != nil {
		return nil, err
	}
	if n := len(frame.Data); n > maxUploadFrameBytes {
		return nil, grpcerr.Invalid("data", "is %d bytes long, at most %d are allowed in a frame", n, maxUploadFrameBytes)
	}

	u.data = frame.Data
	if err := u.checkAgain(); err != nil {
		return nil, err
	}
	return frame, u.pass(len(frame.Data))
}

// checkAgain fails soon after the end of the session, because the file could
// not be confirmed any more. A slow upload of a disabled account would
// otherwise keep its place for hours. The Authenticator is not asked, because
// an upload may take longer than a token of the application lasts.
func (u *upload) checkAgain() error {
	isImport := callerFromContext(u.ctx) == state.Actor{}
	if isImport || time.Since(u.lastCheck) < accessCheckInterval {
		return nil
	}
	u.lastCheck = time.Now()
	return u.withView(func(v *state.View) error { return requireSession(v, callerFromContext(u.ctx)) })
}
