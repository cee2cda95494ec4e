package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

const day = 24 * time.Hour

func getSettings(ctx context.Context, c *call) error {
	resp, err := c.cluster.GetSettings(ctx, &adminpb.GetSettingsRequest{})
	if err == nil {
		printSettings(c, resp.Settings, resp.BackupWindow)
	}
	return err
}

func updateSettings(ctx context.Context, c *call) error {
	if proto.Size(&c.settings) == 0 {
		return config.UsageErrorf("no flag specifies a change")
	}
	old, err := c.cluster.GetSettings(ctx, &adminpb.GetSettingsRequest{})
	if err != nil {
		return err
	}

	// Both print their steps, because one --yes confirms both.
	retentionErr := confirmRetention(c, old.Settings)
	windowErr := confirmBackupWindow(c, old.BackupWindow)
	if err := cmp.Or(retentionErr, windowErr); err != nil {
		return err
	}

	resp, err := c.cluster.UpdateSettings(ctx, &c.settings)
	if err != nil {
		return err
	}

	c.noteIfEqual(&adminpb.UpdateSettingsResponse{Settings: old.Settings, BackupWindow: old.BackupWindow}, resp)
	printSettings(c, resp.Settings, resp.BackupWindow)
	return nil
}

// confirmRetention requires --yes if the retention time becomes shorter, or
// becomes the upper limit for rooms, because the cluster then removes messages.
func confirmRetention(c *call, old *chatpb.Settings) error {
	retention := cmp.Or(c.settings.Retention, old.Retention)
	longerAllowed := old.LongerRetentionAllowed
	if c.settings.LongerRetentionAllowed != nil {
		longerAllowed = *c.settings.LongerRetentionAllowed
	}

	before := old.Retention.AsDuration()
	next := retention.AsDuration()
	action := "remove messages older than " + formatTimeLimit(retention) + " from all rooms"
	switch isShorter := before == 0 || next < before; {
	case next <= 0:
		return nil
	case isShorter && longerAllowed:
		return c.confirm(action + " without a retention time of their own")
	case isShorter, old.LongerRetentionAllowed && !longerAllowed:
		return c.confirm(action)
	default:
		return nil
	}
}

// confirmBackupWindow requires --yes if the backup window becomes shorter, or
// is set to 0.
func confirmBackupWindow(c *call, old *durationpb.Duration) error {
	next := c.settings.BackupWindow
	deletesBackup := next != nil && (next.AsDuration() <= 0 || next.AsDuration() < old.AsDuration())
	if !deletesBackup {
		return nil
	}

	c.settings.ConfirmBackupDeletion = c.yes
	if next.AsDuration() == 0 {
		return c.confirm("turn off the continuous backup, and delete the whole backup in the bucket")
	}
	return c.confirm(fmt.Sprintf("shorten the backup window from %s to %s, and delete the backup of earlier times",
		formatTimeLimit(old), formatTimeLimit(next)))
}

func printSettings(c *call, s *chatpb.Settings, backupWindow *durationpb.Duration) {
	all := &adminpb.GetSettingsResponse{Settings: s, BackupWindow: backupWindow}
	c.printRow(all, "edit-window", formatTimeLimit(s.EditWindow))
	c.printRow(nil, "delete-window", formatTimeLimit(s.DeleteWindow))
	c.printRow(nil, "retention", formatTimeLimit(s.Retention))
	c.printRow(nil, "longer-retention-allowed", fmt.Sprint(s.LongerRetentionAllowed))
	c.printRow(nil, "guests-allowed", fmt.Sprint(s.GuestsAllowed))
	c.printRow(nil, "registration-closed", fmt.Sprint(s.RegistrationClosed))
	c.printRow(nil, "quota", formatQuota(s.QuotaBytes))
	c.printRow(nil, "max-file-size", cli.FormatSize(s.MaxFileBytes))
	c.printRow(nil, "file-quota", formatQuota(s.FileQuotaBytes))
	c.printRow(nil, "guest-file-quota", formatQuota(s.GuestFileQuotaBytes))

	window := "no continuous backup"
	if backupWindow.AsDuration() > 0 {
		window = formatTimeLimit(backupWindow)
	}
	c.printRow(nil, "backup-window", window)
}

// sizeUnits has the units of sizes. Each is 1,024 times the one before.
var sizeUnits = []string{"B", "KiB", "MiB", "GiB"}

// parseQuota returns the bytes of a size such as 500MiB, and -1 for "default".
func parseQuota(text string) (*int64, error) {
	switch text {
	case "default":
		return new(int64(-1)), nil
	case "0":
		return new(int64(0)), nil
	}
	for i, unit := range sizeUnits {
		digits, hasUnit := strings.CutSuffix(text, unit)
		// A number with 32 bits cannot overflow the result.
		if n, err := strconv.ParseUint(strings.TrimSpace(digits), 10, 32); err == nil && hasUnit {
			return new(int64(n) << (10 * i)), nil
		}
	}
	return nil, errors.New("want a size such as 500MiB or 2GiB, or 0 for no limit")
}

func formatQuota(bytes int64) string {
	if bytes == 0 {
		return "no limit"
	}
	return cli.FormatSize(bytes)
}

func formatTimeLimit(limit *durationpb.Duration) string {
	switch d := limit.AsDuration(); {
	case d == 0:
		return "no limit"
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	default:
		return d.String()
	}
}

func listSinks(ctx context.Context, c *call) error {
	resp, err := c.cluster.ListSinks(ctx, &adminpb.ListSinksRequest{})
	if err != nil {
		return err
	}
	c.printRow(nil, "NAME", "LAG", "MAX LAG")
	for _, s := range resp.Sinks {
		c.printRow(s, s.Name, s.Lag.AsDuration().String(), formatTimeLimit(s.MaxLag))
	}
	return nil
}
