package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat/rpc/chatpb"
)

// Export writes the data of this user to w: profile, sessions, rooms, own
// messages, reactions, reports and lists. Each line is a chatpb.ExportRecord in
// JSON. Export continues on another node if one fails. After an error, the
// output is incomplete.
func (c *Client) Export(ctx context.Context, w io.Writer) error {
	records := listPages(func(token string) ([]*chatpb.ExportRecord, string, error) {
		resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ExportAccount, &chatpb.ExportAccountRequest{PageToken: token})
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
