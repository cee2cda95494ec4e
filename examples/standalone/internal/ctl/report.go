package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// listReports prints each report with the messages around the reported message.
func listReports(ctx context.Context, c *call) error {
	req := &adminpb.ListReportsRequest{Resolved: c.resolved}
	reports, err := listAll(ctx, c.cluster.ListReports, req, &req.PageToken, (*adminpb.ListReportsResponse).GetReports)
	for _, m := range reports {
		r := m.Report
		place := describeRoom(m.Room)
		if m.Room.DeleteTime != nil {
			place += " (deleted)"
		}
		c.printRow(m, fmt.Sprintf("report %s, %s, by %s in %s: %s",
			r.Id, formatTimestamp(m.CreateTime), cmp.Or(r.Reporter, deletedUser), place, describeContent(r.Reason, nil)))

		messages := append(r.Context, r.Message)
		slices.SortFunc(messages, func(x, y *chatpb.Message) int { return cmp.Compare(x.GetSeq(), y.GetSeq()) })
		for _, message := range messages {
			mark := "    "
			if message == r.Message {
				mark = "  > "
			}
			c.printRow(nil, mark+describeReportedMessage(message))
		}

		for _, v := range r.Versions {
			c.printRow(nil, fmt.Sprintf("  earlier version of %s: %s",
				formatTimestamp(v.CreateTime), describeContent(v.Text, attachmentsOf(v))))
		}

		if len(storedFiles(evidenceOf(r))) > 0 {
			c.printRow(nil, "  admin download-report "+r.Id+" saves the files")
		}
		if m.MessageDeleted {
			c.printRow(nil, "  the message is deleted")
		}
		if m.ResolveTime != nil {
			c.printRow(nil, fmt.Sprintf("  resolved %s by %s: %s",
				formatTimestamp(m.ResolveTime), cmp.Or(m.Resolver, "an operator"), cmp.Or(m.Resolution, "-")))
		}
	}

	if err == nil && len(reports) == 0 {
		c.printRow(nil, "no reports")
	}
	return err
}

func describeReportedMessage(m *chatpb.Message) string {
	sender := cmp.Or(m.GetSender(), deletedUser)
	return fmt.Sprintf("%s:%d %s: %s", m.GetRoomId(), m.GetSeq(), sender, describeContent(m.GetText(), attachmentsOf(m)))
}

func attachmentsOf(m *chatpb.Message) (attachments []client.Attachment) {
	for _, a := range m.GetAttachments() {
		attachments = append(attachments, client.AttachmentFromProto(a))
	}
	return attachments
}

// evidenceOf returns the attachments of a reported message and of its versions.
func evidenceOf(r *chatpb.Report) []client.Attachment {
	attachments := attachmentsOf(r.Message)
	for _, v := range r.Versions {
		attachments = append(attachments, attachmentsOf(v)...)
	}
	return attachments
}

// downloadReport saves the files of a reported message. The messages around it
// have no attachments.
func downloadReport(ctx context.Context, c *call) error {
	report, err := findReport(ctx, c, c.arguments[0], false)
	if err == nil && report == nil {
		report, err = findReport(ctx, c, c.arguments[0], true)
	}
	switch {
	case err != nil:
		return err
	case report == nil:
		return admin.ErrNoSuchReport
	}
	return saveFiles(ctx, c, "the report", evidenceOf(report))
}

// findReport searches either the open or the resolved reports. It returns nil if
// none of them has the ID.
func findReport(ctx context.Context, c *call, id string, resolved bool) (*chatpb.Report, error) {
	req := &adminpb.ListReportsRequest{Resolved: resolved}
	for {
		page, err := c.cluster.ListReports(ctx, req)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(page.Reports, func(m *adminpb.ManagedReport) bool { return m.Report.Id == id }); i >= 0 {
			return page.Reports[i].Report, nil
		}

		if page.NextPageToken == "" {
			return nil, nil
		}
		req.PageToken = page.NextPageToken
	}
}

func resolveReport(ctx context.Context, c *call) error {
	open, err := findReport(ctx, c, c.arguments[0], false)
	if err != nil {
		return err
	}

	_, err = c.cluster.ResolveReport(ctx, &adminpb.ResolveReportRequest{ReportId: c.arguments[0], Resolution: c.resolution})
	if open == nil {
		return c.printDone(err, "the report was already resolved, and keeps its resolution")
	}
	return c.printDone(err)
}
