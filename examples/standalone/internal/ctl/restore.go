package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/bucketurl"
	"example.com/chat/fsm/offline"
)

// restoreBackup creates the first node of a new cluster, from a file or from
// the continuous backup in a bucket.
func restoreBackup(ctx context.Context, c *call) error {
	at, err := c.restoreTime()
	switch {
	case err != nil:
	case c.from == "" && c.bucket == "":
		err = errors.New("--from or --bucket is missing")
	case c.from != "" && c.time != "":
		err = errors.New("a backup file covers only one point in time; use --time with --bucket, and without --from")
	case c.takeBucket && c.bucket == "":
		err = errors.New("--take-bucket needs --bucket")
	case c.set.Changed("host") && c.port == 0:
		err = errors.New("--host needs --port")
	}
	if err != nil {
		return config.UsageErrorf("%w", err)
	}

	o := offline.RestoreOptions{
		NodeID:     c.id,
		DataDir:    c.dataDir,
		ResetTime:  c.resetTime,
		TakeBucket: c.takeBucket,
		Progress:   c.progress.show,
	}
	if c.port != 0 {
		o.Advertise = net.JoinHostPort(c.host, strconv.Itoa(c.port))
	}
	o = o.WithDefaults()
	c.id = o.NodeID

	if o.BackupKey, o.OldBackupKeys, err = config.BackupKeys(); err != nil {
		return err
	}
	if c.bucket != "" {
		if o.Bucket, err = bucketurl.Open(c.bucket); err != nil {
			return err
		}
	}

	object := map[string]any{"node": c.id, "address": o.Advertise, "data_dir": c.dataDir, "took_bucket": c.takeBucket}
	if c.from != "" {
		if err := restoreFile(ctx, c, o); err != nil {
			return err
		}
		return c.print(object, "%s", c.stepsAfterRestore(o))
	}

	r, err := offline.RestoreAt(ctx, at, o)
	if err != nil {
		return advisedError{err}
	}

	object["old_cluster"] = r.OldClusterID
	object["cluster"] = r.NewClusterID
	object["newest"] = r.Newest
	object["last_entry"] = r.LastEntry
	object["last_time"] = r.LastTime
	object["confirmed_entry"] = r.ConfirmedEntry
	object["warnings"] = append([]string{}, r.Warnings...)
	object["corruption"] = append([]string{}, r.Corruption...)
	return c.print(object, "%s%s", describeRestored(r, at), c.stepsAfterRestore(o))
}

// restoreTime returns the time of --time, or the zero time without that flag.
func (c *call) restoreTime() (time.Time, error) {
	if c.time == "" && c.set.Changed("time") { // an unset variable of the shell
		return time.Time{}, errors.New(`--time is empty: want a time such as "10m ago"; for the newest state, omit the flag`)
	}
	return parseTime(c.time, time.Now())
}

// parseTime parses the value of --time. The empty text is the zero time.
func parseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if age, ok := strings.CutSuffix(text, " ago"); ok {
		if d, err := config.ParseDuration(age); err == nil && d >= 0 {
			return now.Add(-d), nil
		}
	}

	// The second layout is that of the log. Each accepts fractions of a second.
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location())
		if err == nil && !t.IsZero() {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf(`--time %q: want a time such as 2026-03-01T14:05:09Z, `+
		`"2026-03-01 14:05:09" in local time, or "10m ago"`, text)
}

func restoreFile(ctx context.Context, c *call, o offline.RestoreOptions) error {
	in := c.in
	if c.from != standardFile {
		f, err := os.Open(c.from)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		in = f
	}

	// A context cannot interrupt a read from a pipe.
	if closer, ok := in.(io.Closer); ok {
		defer context.AfterFunc(ctx, func() { _ = closer.Close() })()
	}
	return offline.Restore(ctx, in, o)
}

// describeRestored returns lines that say which state was restored.
func describeRestored(r offline.Restored, at time.Time) string {
	var text strings.Builder
	if at.IsZero() {
		fmt.Fprintf(&text, "Restored the newest state of cluster %s.\n", r.OldClusterID)
	} else {
		fmt.Fprintf(&text, "Restored cluster %s as it was at %s.\n", r.OldClusterID, formatTime(at))
	}
	fmt.Fprintf(&text, "  %s\n", describeState(r.LastTime, r.LastEntry, r.ConfirmedEntry))
	if r.Newest && !at.IsZero() {
		text.WriteString("  the backup has no later change\n")
	}

	for _, warning := range r.Warnings {
		fmt.Fprintf(&text, "  warning: %s\n", warning)
	}
	for _, corruption := range r.Corruption {
		fmt.Fprintf(&text, "  warning: %s; other objects had the same data\n", corruption)
	}
	return text.String()
}

func describeState(lastTime time.Time, lastEntry, confirmedEntry uint64) string {
	text := fmt.Sprintf("the last change is from %s, in log entry %d", formatTime(lastTime), lastEntry)
	if confirmedEntry > 0 {
		text += fmt.Sprintf("; the hash of the cluster confirms the state at entry %d", confirmedEntry)
	}
	return text
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// stepsAfterRestore returns what the operator has to do next.
func (c *call) stepsAfterRestore(o offline.RestoreOptions) string {
	isDrill := c.bucket != "" && !c.takeBucket
	first := "Stop all old nodes. Start it with"
	others := " the same --bucket,"
	bucket := "The new cluster owns the bucket.\n"
	if c.takeBucket && c.time != "" {
		bucket += "If the directory had data, it was kept with the suffix .before-recover-N; delete it when the cluster works.\n"
	}
	if isDrill {
		first = "Start it with"
		bucket = "The old cluster still owns the bucket, as it should during a drill: " +
			"the new one can read files,\nbut stores no files and no backup. " +
			"To replace the old cluster, stop it, and run take-bucket on the new one.\n"
	} else if c.bucket == "" {
		others = ""
		bucket = "If the old cluster had a bucket, give it to the new nodes, and run take-bucket; " +
			"until then, users cannot send files.\n"
	}

	sessions := "All users must log in again. Repeat the erasures, deletions and bans since the backup."
	if c.from == "" && c.time == "" {
		sessions = "Sessions stay valid. Repeat any logouts, erasures, deletions and bans after the last change."
	}

	// Without --port, the node is probably part of another program.
	start := first + " its usual program and settings,\nand any other nodes with empty directories."
	if c.port != 0 {
		start = fmt.Sprintf("%s\n  %s\nand other nodes with empty directories,%s and --join %s.",
			first, c.nodeCommand(o.Advertise, isDrill), others, o.Advertise)
	}
	return fmt.Sprintf("%s now contains node %s of a new cluster. %s\n%s%s", c.dataDir, c.id, start, bucket, sessions)
}

// quoteForShell quotes a word that a shell would change, such as most S3 URLs.
func quoteForShell(word string) string {
	if !strings.ContainsAny(word, "?&;*$ '\"<>|()[]{}#`!\t\n") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// verifyBucket proves the continuous backup in a bucket, and prints the times
// that can be restored. After corruption, it prints the times that are left.
func verifyBucket(ctx context.Context, c *call) error {
	b, err := bucketurl.Open(c.bucket)
	if err != nil {
		return err
	}
	v, err := offline.VerifyBucket(ctx, b, c.verifyOptions()...)
	if len(v.Ranges) == 0 && err != nil {
		return advisedError{err}
	}

	text := "these times can be restored:"
	ranges := []map[string]any{}
	for _, r := range v.Ranges {
		text += fmt.Sprintf("\n  %s  cluster %s", r, r.ClusterID)
		ranges = append(ranges, map[string]any{"from": r.From, "to": r.To, "cluster": r.ClusterID})
	}
	if err != nil {
		return errors.Join(advisedError{err}, c.print(map[string]any{"ranges": ranges}, "%s", text))
	}

	return c.print(map[string]any{
		"ranges":          ranges,
		"cluster":         v.ClusterID,
		"last_entry":      v.LastEntry,
		"last_time":       v.LastTime,
		"confirmed_entry": v.ConfirmedEntry,
		"files":           v.Files,
	}, "no corruption; %s\n%s\nthe bucket contains all files of the newest state; number of files: %d",
		text, describeState(v.LastTime, v.LastEntry, v.ConfirmedEntry), v.Files)
}
