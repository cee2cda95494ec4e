package text

import "testing"

func TestPattern(t *testing.T) {
	for _, tt := range []struct {
		pattern, name, displayName string
		want                       bool
	}{
		{"", "alice", "", true},
		{"**", "alice", "", true},
		{"LIC", "alice", "", true},
		{"alices", "alice", "", false},
		{"a*e", "alice", "", true},
		{"c*l", "alice", "", false},
		{"ali*lice", "alice", "", false},
		{"a.ice", "alice", "", false},
		{"?", "alice", "", false},
		{"helene", "hélène", "", true},
		{"İpek", "i\u0307pek", "", true},
		{"ＹＩＬＭＡＺ", "u1", "Ayşe Yılmaz", true},
		{"lindqvist mar", "u48213", "Marta Lindqvist", true},
		{"*marta 482*", "u48213", "Marta Lindqvist", true},
		{"marta berg", "u48213", "Marta Lindqvist", false},
		{"213*marta", "u48213", "Marta Lindqvist", false},
		{"o'neill", "u1", "Pat O’Neill", true},
		{"oneill", "u1", "Pat O’Neill", true},
		{"neill*pat", "u1", "Pat O’Neill", false},
		{"jeanluc", "jean-luc", "", true},
		{"太郎", "u1", "山田太郎", true},
		{"かき", "かぎ", "", false},
	} {
		if got := ParsePattern(tt.pattern).Matches(FoldName(tt.name), FoldName(tt.displayName)); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
