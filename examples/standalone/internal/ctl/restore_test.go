package ctl

import (
	"strings"
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 3, 1, 15, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"2026-03-01T13:05:09Z":         "2026-03-01T13:05:09.000Z",
		"2026-03-01T15:05:09.25+02:00": "2026-03-01T13:05:09.250Z",
		"2026-03-01T14:05:09.123+0100": "2026-03-01T13:05:09.123Z", // as in the log
		"2026-03-01 14:05:09":          "2026-03-01T13:05:09.000Z",
		"2026-03-01 14:05":             "2026-03-01T13:05:00.000Z",
		"1h10m ago":                    "2026-03-01T12:50:00.000Z",
		"2d ago":                       "2026-02-27T14:00:00.000Z",
		"-1h ago":                      "",
		"10m":                          "",
		"2026-03-01":                   "",
		"0001-01-01T00:00:00Z":         "",
	} {
		if got, err := parseTime(text, now); (err != nil) != (want == "") || err == nil && formatTime(got) != want {
			t.Errorf("%q: got %v, %v, want %q", text, got, err, want)
		}
	}
}

func TestRestore_Rejects(t *testing.T) {
	const restore = "restore --id a --port 1 --data-dir never "
	for args, want := range map[string]string{
		restore:                                 "--from or --bucket is missing",
		restore + "--bucket . --time yesterday": "10m ago",
		restore + "--from x --time 2026-03-01T10:00": "only one time",
		restore + "--from x --take-bucket":           "needs --bucket",
		restore + "--bucket " + t.TempDir():          "no continuous backup",
		"verify":                                     "either PATH or --bucket",
		"verify x --bucket y":                        "either PATH or --bucket",
	} {
		if err := runTool(t, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
