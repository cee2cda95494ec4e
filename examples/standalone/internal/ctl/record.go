package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
)

func setRecordKeeping(ctx context.Context, c *call) error {
	if c.keepVersions == nil && c.legalHold == nil {
		return config.UsageErrorf("nothing to change; add --keep-versions or --legal-hold")
	}

	room, err := findRoomID(ctx, c, c.arguments[0])
	if err == nil && c.legalHold != nil && !*c.legalHold {
		err = c.confirm("end the legal hold of " + c.arguments[0] + ", and remove its expired messages")
	}
	if err != nil {
		return err
	}

	req := &adminpb.SetRecordKeepingRequest{RoomId: room, KeepVersions: c.keepVersions, LegalHold: c.legalHold}
	resp, err := c.cluster.SetRecordKeeping(ctx, req)
	if err != nil {
		return err
	}

	r := resp.Room
	c.printRow(nil, "ID", "KEEPS VERSIONS", "LEGAL HOLD")
	c.printRow(r, r.Id, fmt.Sprint(r.KeepsVersions), fmt.Sprint(r.LegalHold))
	return nil
}

func readVersions(ctx context.Context, c *call) error {
	place, seq, err := parseMessageID(c.arguments[0])
	if err != nil {
		return err
	}
	room, err := findRoomID(ctx, c, place)
	if err != nil {
		return err
	}
	versions, err := c.cluster.Versions(ctx, room, seq)
	if err != nil {
		return err
	}

	c.printRow(nil, "TIME", "CHANGE", "BY", "FILES", "FORMER TEXT")
	for _, v := range versions {
		change := "edit"
		if v.Deleted {
			change = "deletion"
		}
		editor := cmp.Or(v.Editor, deletedUser)
		if v.ByApplication {
			editor = strings.TrimSpace(v.Editor + " (application)")
		}
		files := []string{}
		for _, a := range v.Attachments {
			files = append(files, a.URI)
		}

		object := map[string]any{
			"create_time":    v.Time,
			"replace_time":   v.ReplaceTime,
			"editor":         v.Editor,
			"by_application": v.ByApplication,
			"deleted":        v.Deleted,
			"text":           v.Text,
			"data":           v.Data,
			"files":          files,
		}
		c.printRow(object, v.ReplaceTime.Local().Format(time.DateTime), change, editor, fmt.Sprint(len(files)),
			strings.Join(strings.Fields(v.Text), " "))
	}
	return nil
}

// parseMessageID splits an argument MESSAGE into a ROOM and a number.
func parseMessageID(id string) (room string, seq uint64, err error) {
	i := strings.LastIndexByte(id, ':')
	seq, err = strconv.ParseUint(id[i+1:], 10, 64)
	if err != nil || i < 1 {
		return "", 0, config.UsageErrorf("%q is not the ID of a message, such as r482913057716:5 or '#lobby:5'", id)
	}
	return id[:i], seq, nil
}
