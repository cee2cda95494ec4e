package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat/rpc/chatpb"
)

// Export writes the data that the cluster stores about this user to w: profile,
// sessions, rooms, own messages, reactions, reports, saved and hidden messages,
// and blocked users. Each line is a [chatpb.ExportRecord] in JSON.
//
// If a node fails, Export continues on another node. If Export returns an
// error, the output is incomplete.
func (c *Client) Export(ctx context.Context, w io.Writer) error {
	records := listPages(func(token string) ([]*chatpb.ExportRecord, string, error) {
		resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ExportAccount,
			&chatpb.ExportAccountRequest{PageToken: token})
		return resp.GetRecords(), resp.GetNextPageToken(), err
	}, func(r *chatpb.ExportRecord) *chatpb.ExportRecord { return r })
	lines := json.NewEncoder(w) // removes the random spaces of protojson
	lines.SetEscapeHTML(false)
	for record, err := range records {
		if err != nil {
			return err
		}
		line, err := protojson.Marshal(record)
		if err == nil {
			err = lines.Encode(json.RawMessage(line))
		}
		if err != nil {
			return fmt.Errorf("write the export: %w", err)
		}
	}
	return nil
}
