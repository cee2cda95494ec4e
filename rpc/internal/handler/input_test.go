package handler

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// TestCanonicalNewName: want is the canonical form of a name, or empty if the
// name is not allowed.
func TestCanonicalNewName(t *testing.T) {
	for name, tt := range map[string]struct{ in, want string }{
		"plain":               {"alice", "alice"},
		"capitals":            {"ALiCE", "alice"},
		"full-width":          {"ａｌｉｃｅ", "alice"},
		"composed":            {"e\u0301", "é"},
		"capital sharp s":     {"GROẞ", "gross"},
		"another script":      {"алиса", "алиса"},
		"right to left":       {"אבג", "אבג"},
		"dots and dashes":     {"a.b-c_d", "a.b-c_d"},
		"64 bytes":            {strings.Repeat("a", 64), strings.Repeat("a", 64)},
		"64 when folded":      {strings.Repeat("ａ", 64), strings.Repeat("a", 64)},
		"empty":               {"", ""},
		"65 bytes":            {strings.Repeat("a", 65), ""},
		"65 when folded":      {strings.Repeat("ａ", 65), ""},
		"257 bytes":           {strings.Repeat("a", 257), ""},
		"a megabyte":          {strings.Repeat("a", 1<<20), ""},
		"a space":             {"alice smith", ""},
		"spaces around":       {" alice ", ""},
		"a no-break space":    {"alice\u00a0smith", ""},
		"a control":           {"alice\x00", ""},
		"a line feed":         {"alice\n", ""},
		"an escape":           {"\x1b[31malice", ""},
		"a zero-width space":  {"al\u200bice", ""},
		"a zero-width join":   {"al\u200dice", ""},
		"a soft hyphen":       {"al\u00adice", ""},
		"a byte order mark":   {"\ufeffalice", ""},
		"a bidi override":     {"\u202eecila", ""},
		"a bidi isolate":      {"\u2066alice", ""},
		"mixed directions":    {"alice\u05d0", ""},
		"an emoji":            {"alice😀", ""},
		"private use":         {"\ue000", ""},
		"not UTF-8":           {"al\xffice", ""},
		"reserved":            {"admin", ""},
		"reserved, capitals":  {"ADMIN", ""},
		"like a reserved one": {"\u0251dmin", ""},
		"rn for m":            {"systern", ""},
		"reserved, wide":      {"ｒｏｏｔ", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got, _, err := canonicalNewName(tt.in)
			wantOK := tt.want != ""
			if (err == nil) != wantOK || (err == nil && got != tt.want) || isOtherError(err, chaterr.ErrInvalid) {
				t.Errorf("got %q, %v, want %q", got, err, tt.want)
			}
			if err != nil && len(err.Error()) > 200 {
				t.Errorf("the error repeats the input: it has %d bytes", len(err.Error()))
			}
		})
	}

	for _, name := range reservedNames {
		if folded, err := canonicalName("name", name); err != nil || folded != name {
			t.Errorf("reserved name %q is not canonical: got %q, %v", name, folded, err)
		}
	}
}

// FuzzCanonicalName: the state accepts every canonical name, and the canonical
// form of a canonical name is the same name. Otherwise users could not be found
// by the names that are displayed.
func FuzzCanonicalName(f *testing.F) {
	for _, s := range []string{"alice", "ALICE", "ａｌｉｃｅ", "e\u0301", "ẞ", "İ", "ß", "ﬀ", "\u1e9b\u0323", "ς", "ﷺ", "Ω", "K", "ᾳ", "ǅ"} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, in string) {
		name, err := canonicalName("name", in)
		if err != nil {
			if !errors.Is(err, chaterr.ErrInvalid) {
				t.Fatalf("%q: %v", in, err)
			}
			return
		}

		if name == "" || len(name) > state.MaxName || !utf8.ValidString(name) {
			t.Fatalf("%q: folded to %q", in, name)
		}
		if again, err := canonicalName("name", name); again != name || err != nil {
			t.Fatalf("%q: folded to %q, and that to %q, %v", in, name, again, err)
		}
	})
}

func TestCheckPassword(t *testing.T) {
	for name, tt := range map[string]struct {
		password string
		ok       bool
	}{
		"8 characters":          {"7tq-wmzk", true},
		"8 emoji":               {"😀🐙🌵🚲🎻🧀🪁🔭", true},
		"2 emoji":               {"😀😀", false},
		"7 letters":             {"äöüßäöü", false},
		"4 decomposed letters":  {strings.Repeat("a\u0308", 4), false},
		"common":                {"12345678", false},
		"common, in capitals":   {"PassWord1", false},
		"common, with a space":  {"password ", false},
		"common, in full width": {"ｐａｓｓｗｏｒｄ", false},
		"the name":              {"jürgen-weiß", false},
		"the name in capitals":  {"JU\u0308RGEN-WEISS", false},
		"more than the name":    {"jürgen-weiß rides home", true},
		"1,024 bytes":           {strings.Repeat("x", 1024), true},
		"spaces and more":       {" a\tb\x00c\u200bd ", true},
		"empty":                 {"", false},
		"7 bytes":               {"1234567", false},
		"1,025 bytes":           {strings.Repeat("x", 1025), false},
		"not UTF-8":             {"1234567\xff", false},
	} {
		err := checkPassword("password", tt.password, "jürgen-weiß")
		quotesPassword := err != nil && tt.password != "" &&
			strings.Contains(strings.Replace(err.Error(), "password", "", 1), tt.password)
		if (err == nil) != tt.ok || isOtherError(err, chaterr.ErrInvalid) || quotesPassword {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestCheckText(t *testing.T) {
	for name, tt := range map[string]struct {
		text string
		ok   bool
	}{
		"a letter":     {"x", true},
		"16,384 bytes": {strings.Repeat("x", 16384), true},
		"empty":        {"", false},
		"16,385 bytes": {strings.Repeat("x", 16385), false},
		"not UTF-8":    {"a\xff", false},
		"a surrogate":  {"\xed\xa0\x80", false},
	} {
		if err := checkText(tt.text); (err == nil) != tt.ok || isOtherError(err, chaterr.ErrInvalid) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestParseOperationID(t *testing.T) {
	for name, tt := range map[string]struct {
		id   string
		want int // bytes; -1 for an error
	}{
		"none":          {"", 0},
		"a ULID":        {"01ARZ3NDEKTSV4RRFFQ69G5FAV", 16},
		"small letters": {"01arz3ndektsv4rrffq69g5fav", 16},
		"the largest":   {"7ZZZZZZZZZZZZZZZZZZZZZZZZZ", 16},
		"too large":     {"80000000000000000000000000", -1},
		"25 letters":    {"01ARZ3NDEKTSV4RRFFQ69G5FA", -1},
		"27 letters":    {"01ARZ3NDEKTSV4RRFFQ69G5FAVV", -1},
		"a U":           {"01ARZ3NDEKTSV4RRFFQ69G5FAU", -1},
		"a UUID":        {"c0ffee00-0000-4000-8000-000000000000", -1},
		"a space":       {" 1ARZ3NDEKTSV4RRFFQ69G5FAV", -1},
	} {
		got, err := parseOperationID(tt.id)
		wantOK := tt.want >= 0
		if (err == nil) != wantOK || (err == nil && len(got) != tt.want) || isOtherError(err, chaterr.ErrInvalid) {
			t.Errorf("%s: got %x, %v, want %d bytes", name, got, err, tt.want)
		}
	}
}

// TestParseRoomID: each room has only one ID, and malformed IDs return
// ErrNoSuchRoom.
func TestParseRoomID(t *testing.T) {
	for id, want := range map[string]uint64{
		"r1":                    1,
		"r18446744073709551615": 1<<64 - 1,
		"":                      0,
		"r":                     0,
		"r0":                    0,
		"1":                     0,
		"R1":                    0,
		"r01":                   0,
		"r+1":                   0,
		"r-1":                   0,
		"r1 ":                   0,
		"r1.0":                  0,
		"r0x1":                  0,
		"r1_0":                  0,
		"r18446744073709551616": 0,
		"r١":                    0,
	} {
		got, err := parseRoomID(id)
		if got != want || (err == nil) != (want != 0) || isOtherError(err, chaterr.ErrNoSuchRoom) {
			t.Errorf("%q: got %d, %v, want %d", id, got, err, want)
		}
	}
}
