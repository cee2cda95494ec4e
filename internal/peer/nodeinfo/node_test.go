package nodeinfo

import (
	"reflect"
	"strings"
	"testing"
)

// FuzzDecode: gossip accepts only an ID and an address that the options of a
// node could have. Decode reverses Encode, so gossip cannot set the fields that
// travel only in calls.
func FuzzDecode(f *testing.F) {
	for _, s := range []string{
		`{"i":"n1","a":"n1:8443","n":"x","s":"n1/x","c":"c","f":true,"e":3,"l":1}`,
		`{"i":"n1","a":"[::1]:1","Applied":7,"LowDisk":true,"-":1}`,
		`{"i":"n1/x","a":"n1:8443"}`, `{"i":"@n2:1","a":"n1:8443"}`, `{"i":"n1","a":"n1"}`,
		`{"i":"n1","a":"n1:1","c":"` + strings.Repeat("c", MaxClusterID+1) + `"}`, `null`, ``,
	} {
		f.Add([]byte(s))
	}

	f.Fuzz(func(t *testing.T, metadata []byte) {
		got, err := Decode(metadata)
		if err != nil {
			if !reflect.DeepEqual(got, Info{}) {
				t.Errorf("got %+v together with %v", got, err)
			}
			return
		}

		isValid := CheckID("", got.ID) == nil && CheckAddress("", got.Address) == nil && len(got.ClusterID) <= MaxClusterID
		if !isValid || IDOfServer(NewServerID(got.ID, "instance")) != got.ID {
			t.Fatalf("accepted %+v", got)
		}

		encoded, err := got.Encode()
		if err != nil {
			return // too long; a node with such metadata does not start
		}
		if again, err := Decode(encoded); !reflect.DeepEqual(again, got) || err != nil || len(encoded) > MaxEncoded {
			t.Errorf("got %+v, and from its %d bytes %+v, %v", got, len(encoded), again, err)
		}
	})
}

// TestReleasedFormat pins the gossip metadata, which other versions read.
func TestReleasedFormat(t *testing.T) {
	const want = `{"i":"a","a":"a:1","s":"a/A","c":"c","f":true,"e":3,"l":1}`
	info := Info{
		ID:        "a",
		Address:   "a:1",
		ServerID:  NewServerID("a", "A"),
		ClusterID: "c",
		Formed:    true,
		Expect:    3,
		Level:     1,
	}
	if got, err := info.Encode(); string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}
