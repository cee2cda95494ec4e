package handler

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

const downloadMethod = chatpb.FileService_DownloadFile_FullMethodName

// DownloadFile sends a file. It reads the newest state first, because a node
// that lags behind would miss a new file, and would serve a deleted one.
func (s fileService) DownloadFile(
	r *chatpb.DownloadFileRequest, stream grpc.ServerStreamingServer[chatpb.DownloadFileResponse],
) error {
	id, ok := state.FileID(r.Uri)
	if !ok {
		return grpcerr.Invalid("uri", "does not begin with %s; load other URIs yourself", state.FileScheme)
	}

	err := s.runTransfer(stream.Context(), s.downloads, downloadMethod, func(t *transfer) error {
		if err := t.pass(0); err != nil { // so that rejected downloads have a rate limit, too
			return err
		}
		if err := s.waitForNewestState(t.ctx); err != nil {
			return err
		}

		d := &download{transfer: t, stream: stream, file: state.File{ID: id}}
		if err := d.checkAccess(); err != nil {
			return err
		}
		if d.file.Access == state.FileOfReport { // only operators have this access
			operator, err := s.accountByID(callerFromContext(t.ctx).Account)
			if err != nil {
				return err
			}
			s.audit(s.withOperator(t.ctx, operator.Name), downloadMethod, r, nil)
		}

		if r.Offset > uint64(d.file.Size) {
			return grpcerr.Invalid("offset", "is %d, but the file has only %d bytes", r.Offset, d.file.Size)
		}
		return d.send(int64(r.Offset))
	})

	if _, isSigned := fileGrantFromContext(stream.Context()); isSigned {
		return err // a retry would have the same session
	}
	return s.retryIfHostUser(stream.Context(), err)
}

// waitForNewestState is waitLinearizable for transfers.
func (s *Service) waitForNewestState(ctx context.Context) error {
	return retryForLeader(ctx, electionTime, func() error { return s.waitLinearizable(ctx) })
}

// download is one call of DownloadFile.
type download struct {
	*transfer
	stream grpc.ServerStreamingServer[chatpb.DownloadFileResponse]
	file   state.File // has only its ID before checkAccess
}

// checkAccess reads the record of the file, if the session of the caller is
// active, and if the state and the application let the caller read the file.
func (d *download) checkAccess() error {
	d.lastCheck = time.Now()
	caller := callerFromContext(d.ctx)
	grant, isSigned := fileGrantFromContext(d.ctx)
	if err := d.withCancelableView(d.ctx, func(v *state.View) (err error) {
		if isSigned { // also for a host user, whom the Authenticator cannot identify here
			err = requireSession(v, caller)
		}
		if err == nil {
			d.file, err = v.File(caller.Account, d.file.ID, d.nowMS())
		}
		return err
	}); err != nil {
		return err
	}

	switch {
	case !isSigned:
		return d.authorizeDownload(d.ctx, d.file, d.options.Authorizer)
	case grant.asksAuthorizer:
		return d.authorizeDownload(d.ctx, d.file, d.authorizeWithoutValues)
	default:
		return nil
	}
}

// checkAgain calls checkAccess if that is due. The state of this node suffices,
// so that an election ends no download. A node that is cut off stalls.
func (d *download) checkAgain() error {
	if time.Since(d.lastCheck) < accessCheckInterval {
		return nil
	}

	if _, isSigned := fileGrantFromContext(d.ctx); !isSigned && d.hasIdentity(d.ctx) {
		if err := d.checkHostUser(d.ctx, callerFromContext(d.ctx).Account); err != nil {
			return err
		}
	}
	if err := d.checkStall(d.ctx); err != nil {
		return err
	}
	return d.checkAccess()
}

// authorizeDownload asks an Authorizer, which may be nil, whether the caller
// may download a file. For the file of a message, it also asks whether the
// caller may list the messages of the room. So the rules of an application for
// messages apply to their files, even if it knows nothing about files.
func (s *Service) authorizeDownload(
	ctx context.Context, f state.File, authorizer func(context.Context, Action) error,
) error {
	if err := s.askAboutFile(ctx, f, authorizer, newDownloadAction(f)); err != nil || f.Access != state.FileOfMessage {
		return err
	}
	return s.askAboutFile(ctx, f, authorizer, Action{
		Method: chatpb.MessageService_ListMessages_FullMethodName,
		Request: &chatpb.ListMessagesRequest{
			Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(f.Room)}},
		},
	})
}

func newDownloadAction(f state.File) Action {
	return Action{Method: downloadMethod, Request: &chatpb.DownloadFileRequest{Uri: state.FileScheme + f.ID}}
}

// askAboutFile adds the room or the account of a file to an action, and asks an
// Authorizer, which may be nil.
func (s *Service) askAboutFile(
	ctx context.Context, f state.File, authorizer func(context.Context, Action) error, a Action,
) error {
	if isPrivileged(ctx) || authorizer == nil {
		return nil
	}

	if f.Room != 0 {
		a.RoomID = formatRoomID(f.Room)
	}
	if f.Access == state.FileOfAccount {
		if err := s.withView(func(v *state.View) (err error) {
			a.Target, _, err = v.AccountName(f.Uploader)
			return err
		}); err != nil {
			return err
		}
	}
	if err := s.completeAction(ctx, &a); err != nil {
		return err
	}

	return s.callHook(ctx, "Authorizer", a, func(ctx context.Context) error { return authorizer(ctx, a) })
}

// send sends the description of the file, and then the requested content.
func (d *download) send(offset int64) error {
	description := toFileAttachment(d.file)
	length := d.file.Size - offset
	if call, ok := httpcall.From[httpcall.DownloadCall](d.ctx); ok {
		offset, length = call.SelectRange(description)
	}
	if err := d.sendFrame(&chatpb.DownloadFileResponse{Attachment: description}); err != nil || length == 0 {
		return err
	}

	err := d.sendContent(offset, length)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errOtherContent) {
		// The leader deletes the object soon after the end of the file.
		if err := d.waitForNewestState(d.ctx); err != nil {
			return err
		}
		if err := d.checkAccess(); err != nil {
			return err
		}

		d.corruptionLog.Do(func() {
			d.log.Error("the bucket has lost or changed a file", zap.String("file", d.file.ID), zap.Error(err))
		})
		return chaterr.ErrFileCorrupt
	}
	return err
}

var errOtherContent = errors.New("the object's size or hash differs from that of the file")

// sendContent sends a part of the object. If the part is the whole file, it
// checks the hash before the last frame, so that a corrupt file never arrives
// completely. For other parts, only the size of the object can be checked.
func (d *download) sendContent(offset, length int64) error {
	object, err := d.options.Bucket.Open(d.ctx, state.FileKeyPrefix+d.file.ID)
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }() // it was only read

	isWhole := length == d.file.Size
	hash := sha256.New()
	if !isWhole {
		if size, err := object.Seek(0, io.SeekEnd); err != nil || size != d.file.Size {
			return cmp.Or(err, errOtherContent)
		}
		if _, err := object.Seek(offset, io.SeekStart); err != nil {
			return err
		}
	}

	for length > 0 {
		data := make([]byte, min(length, httpcall.FileFrameBytes)) // gRPC forbids to reuse a frame
		if _, err := io.ReadFull(object, data); errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		} else if err != nil {
			return err
		}
		length -= int64(len(data))
		if isWhole {
			hash.Write(data)
			if length == 0 && !bytes.Equal(hash.Sum(nil), d.file.SHA256) {
				return errOtherContent
			}
		}

		if err := d.pass(len(data)); err != nil {
			return err
		}
		if err := d.sendFrame(&chatpb.DownloadFileResponse{Data: data}); err != nil {
			return err
		}
	}
	return nil
}

func (d *download) sendFrame(frame *chatpb.DownloadFileResponse) error {
	if err := d.checkAgain(); err != nil {
		return err
	}
	return d.waitForClient(func() error { return d.stream.Send(frame) })
}
