package client

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
)

// TestFindMentions shares its table with the test of the JavaScript client.
func TestFindMentions(t *testing.T) {
	data, err := os.ReadFile("testdata/mentions.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		Members []Account
		Cases   []struct {
			Text     string
			Mentions []string
			Everyone bool
		}
	}
	if err := json.Unmarshal(data, &table); err != nil {
		t.Fatal(err)
	}
	for _, c := range table.Cases {
		names, everyone := FindMentions(c.Text, table.Members)
		if !slices.Equal(names, c.Mentions) || everyone != c.Everyone {
			t.Errorf("%q mentions %q and everyone = %t, want %q and %t", c.Text, names, everyone, c.Mentions, c.Everyone)
		}
	}
}
