package admin

import (
	"context"
	"io"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// ImportMessages adds up to 1,000 old messages to a room, with their senders,
// times, edits, reactions and threads. It creates a missing room and missing
// accounts, and notifies nobody. A room takes imports until it receives a
// message in another way. To import a file, use package importer.
//
// The call is idempotent, and adds nothing twice. Retry it until it succeeds
// before you import newer messages into the same room. A bad message does not
// fail the call, so check the notes in the response.
// [adminpb.HostServiceClient] describes all rules.
//
// Errors: [client.ErrNoSuchRoom], [client.ErrNameTaken] for a room that no
// import has created and for accounts that the request does not confirm, and
// [client.ErrInvalid] if the room has readers whom the request does not list.
func (c *Client) ImportMessages(
	ctx context.Context, r *adminpb.ImportMessagesRequest,
) (*adminpb.ImportMessagesResponse, error) {
	resp, err := c.host.ImportMessages(ctx, r)
	return resp, describe("import messages", err)
}

// importPartBytes is the most that one call of ImportFile carries.
const importPartBytes = 256 << 10

// ImportFile uploads a file for [Client.ImportMessages], and returns the
// attachment with its URI. description has its name, its media type and its
// exact size. The file expires after a day unless an import uses it.
//
// All parts of a file must reach the same node, so do not connect through a
// load balancer that spreads calls over the nodes.
//
// After an error, call ImportFile again with the whole content. That includes
// [client.ErrNoSuchFile], which means that the node has changed.
//
// Other errors: those of [client.Client.Upload], except for quotas.
func (c *Client) ImportFile(
	ctx context.Context, description *chatpb.Attachment, content io.Reader,
) (*chatpb.Attachment, error) {
	ctx = bindLogin(ctx, c.conn)
	req := &adminpb.ImportFileRequest{
		Name:      description.Name,
		MediaType: description.MediaType,
		SizeBytes: description.SizeBytes,
	}
	for {
		if err := chaterr.FromContext(ctx); err != nil {
			return nil, describe("import file", err)
		}

		req.Data = make([]byte, min(req.SizeBytes-req.Offset, importPartBytes))
		if _, err := io.ReadFull(content, req.Data); err != nil {
			return nil, describe("import file", err)
		}

		resp, err := c.host.ImportFile(ctx, req)
		if err != nil || resp.UploadId == "" {
			return resp.GetAttachment(), describe("import file", err)
		}
		req.UploadId = resp.UploadId
		req.Offset += uint64(len(req.Data))
	}
}

// ExportRooms returns a page of the messages and members of some rooms, in the
// form that [Client.ImportMessages] takes. To write a whole export, use package
// exporter.
func (c *Client) ExportRooms(ctx context.Context, r *adminpb.ExportRoomsRequest) (*adminpb.ExportRoomsResponse, error) {
	resp, err := c.host.ExportRooms(ctx, r)
	return resp, describe("export rooms", err)
}

// ExportUsers returns the profiles and blocks of some users, in the form that
// [Client.ImportMessages] takes. It may return only the first of them.
func (c *Client) ExportUsers(ctx context.Context, r *adminpb.ExportUsersRequest) (*adminpb.ExportUsersResponse, error) {
	resp, err := c.host.ExportUsers(ctx, r)
	return resp, describe("export users", err)
}
