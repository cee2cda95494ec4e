package importer

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// A list of users can be far larger than what the import needs of it.
func TestSlack_MemoryOfUserList(t *testing.T) {
	const users, fieldBytes = 200, 100 << 10
	var list []string
	for i := range users {
		field := []string{"title", "real_name"}[i%2]
		list = append(list, fmt.Sprintf(`{"id":"U%d","name":"u%[1]d","profile":{%q:%q}}`, i, field, strings.Repeat("x", fieldBytes)))
	}
	archive := strings.NewReader(pack(t, "channels.json", "[]", "users.json", "["+strings.Join(list, ",\n")+"]"))

	heapBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heapBytes()
	expectLittleMemory := func(when string) {
		if used := heapBytes() - before; used > users*fieldBytes/10 {
			t.Errorf("%s: %d bytes are in use", when, used)
		}
	}

	e := must.Get(openSlack(archive, archive.Size(), func(displayNames map[string]string) (map[string]mentionLabel, error) {
		expectLittleMemory("after the list")
		assert.Equal(t, users, len(displayNames))
		return nil, nil
	}))
	must.Do(decodeList(e, e.listsNamed(userLists)[0], maxRecordBytes, func(_ *struct{}, at place, _ []byte) error {
		if at.line == users/2 {
			expectLittleMemory("within the list")
		}
		return nil
	}))
	must.Do(e.read(func(record) error { return nil }))
}

// The places of elements and errors do not depend on how much the decoder has
// read ahead.
func TestDecodeList_Lines(t *testing.T) {
	long := `{"a":"` + strings.Repeat("x", 10_000) + `"}`
	for content, want := range map[string]string{
		"[]":                          "[] <nil>",
		"\r\n[\r\n{},\r\n\r\n{}]\r\n": "[3 5] <nil>",
		"[" + long + ",\n" + long + "\n,{\n},{}]": "[1 2 3 4] <nil>",
		"[" + long + ",\n{\n\"a\" 1}]":            "is corrupt in line 3",
		"[" + long + "\n\n{}]":                    "is corrupt in line 3",
		"[{},\n]":                                 "is corrupt in line 2",
		"[{}\n}":                                  "is corrupt in line 2",
		"\n\nx":                                   "is corrupt in line 3",
		"[{}]\n\n[{}]":                            "is corrupt in line 3",
		"[{},\n{}":                                "corrupt",
		"[{},\n7]":                                "line 2 is corrupt",
		"{}":                                      "not a list",
		"":                                        "corrupt or truncated",
	} {
		archive := strings.NewReader(pack(t, "channels.json", content))
		e := must.Get(openSlack(archive, archive.Size(), nil))
		var lines []int
		err := decodeList(e, e.lists[0], maxRecordBytes, func(_ *struct{}, at place, _ []byte) error {
			lines = append(lines, at.line)
			return nil
		})
		if got := fmt.Sprint(lines, " ", err); !strings.Contains(got, want) {
			t.Errorf("%.30q: got %s, want %s", content, got, want)
		}
	}
}
