package s3

import (
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

func list(t *testing.T, b *Bucket, prefix, after string) (keys []string) {
	t.Helper()
	for o, err := range b.List(t.Context(), prefix, after) {
		assert.NoError(t, err)
		keys = append(keys, o.Key)
	}
	return keys
}

func listError(t *testing.T, b *Bucket) (last error) {
	for _, err := range b.List(t.Context(), "", "") {
		last = err
	}
	return last
}

// checkPages lists a directory of many pages. Its keys were written in their
// order except for the last two, so a listing by age seems sorted for long.
// requests counts the requests for pages.
func checkPages(t *testing.T, b *Bucket, requests *atomic.Int64, sorts bool) {
	keys := []string{"backup/b/log/1", "backup/b0"}
	for i := range 8 * pageSize {
		keys = append(keys, fmt.Sprintf("backup/a/%03d", i+1))
	}
	keys = append(keys, "backup/a/000", "backup/a/0405/x")
	for _, key := range keys {
		put(t, b, key, "x")
	}
	slices.Sort(keys)

	wantFirst := func(prefix, after, want string, maxRequests int64) {
		t.Helper()
		requests.Store(0)
		for o, err := range b.List(t.Context(), prefix, after) {
			assert.NoError(t, err)
			assert.Equal(t, want, o.Key)
			break
		}
		if got := requests.Load(); got > maxRequests {
			t.Errorf("List(%q, %q) has made %d requests, want at most %d", prefix, after, got, maxRequests)
		}
	}

	wantFirst("backup/", "backup/a0", "backup/b/log/1", 3) // one for each directory
	if sorts {
		wantFirst("backup/", "", "backup/a/000", 7)
		wantFirst("backup/", "", "backup/a/000", 3)
		wantFirst("backup/a/", "backup/a/079", "backup/a/080", 1)
		wantFirst("backup/", "backup/a0", "backup/b/log/1", 3)
	} else {
		wantFirst("backup/", "", "backup/a/000", 15)
	}

	for _, prefix := range []string{"", "backup/a/", "backup/a/04"} {
		for _, after := range []string{"", "backup/a/040", "backup/a/0405", "backup/a/0405/a", "backup/a/9", "z"} {
			want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
				return !strings.HasPrefix(key, prefix) || key <= after
			})
			if got := list(t, b, prefix, after); !slices.Equal(got, want) {
				t.Errorf("List(%q, %q): got %q, want %q", prefix, after, got, want)
			}
		}
	}
}

func TestList_Orders(t *testing.T) {
	heavy.OrRace(t)
	byAge := func([]string) {}
	byHash := func(entries []string) {
		slices.SortFunc(entries, func(a, b string) int {
			return int(crc32.ChecksumIEEE([]byte(a))>>1) - int(crc32.ChecksumIEEE([]byte(b))>>1)
		})
	}
	reversed := func(entries []string) {
		slices.Sort(entries)
		slices.Reverse(entries)
	}
	ignore := func(entries []string, _ string) []string { return entries }

	for name, f := range map[string]*fake{
		"sorted":                 {},
		"sorted, ignores start":  {start: ignore},
		"by age, ignores start":  {order: byAge, start: ignore},
		"by age, start is a key": {order: byAge, start: func([]string, string) []string { return nil }},
		"reversed":               {order: reversed},
		"by hash":                {order: byHash},
		"sorted, rejects start": {reject: func(r *http.Request) (int, string) {
			if r.URL.Query().Has("start-after") {
				return http.StatusNotImplemented, "NotImplemented"
			}
			return 0, ""
		}},
	} {
		t.Run(name, func(t *testing.T) { checkPages(t, openFake(t, f.ServeHTTP), &f.lists, name == "sorted") })
	}
}

// TestList_LateDisorder: a service that has seemed to sort causes one error.
func TestList_LateDisorder(t *testing.T) {
	b := openFake(t, (&fake{order: func([]string) {}}).ServeHTTP)
	for i := range 3 * pageSize {
		put(t, b, fmt.Sprintf("%03d", i+1), "x")
	}
	put(t, b, "000", "x")

	assert.IsError(t, listError(t, b), errOrder)
	keys := list(t, b, "", "")
	assert.True(t, len(keys) == 3*pageSize+1 && slices.IsSorted(keys), "got %q", keys)
}

func TestList_Endless(t *testing.T) {
	heavy.OnlyFull(t)
	entry := "<Contents><Key>" + strings.Repeat("k", 200) + "/" + strings.Repeat("k", 190) + "%d</Key></Contents>"
	for want, count := range map[error]int{errEndless: 0, errTooMany: 1000} {
		page := "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>1</NextContinuationToken>"
		for i := range count {
			page += fmt.Sprintf(entry, count-i)
		}
		b := openFake(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, page+"</ListBucketResult>") })
		assert.IsError(t, listError(t, b), want)
	}
}
