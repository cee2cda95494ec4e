package clusterconv

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/adminpb"
)

// expectFilled fails the test for each field of a struct that is zero, so that
// a new field cannot be left out of the conversions.
func expectFilled(t *testing.T, values ...any) {
	t.Helper()
	for _, value := range values {
		for field, v := range reflect.ValueOf(value).Fields() {
			if v.IsZero() {
				t.Errorf("the test does not set %T.%s", value, field.Name)
			}
		}
	}
}

func TestStatus_RoundTrip(t *testing.T) {
	server := cluster.Server{
		ID:           "n2",
		Address:      "n2:1",
		Role:         cluster.Standby,
		Leaving:      true,
		Alive:        true,
		LastResponse: time.Unix(9, 8),
		Lag:          7,
		Zone:         "a",
		Stopped:      true,
	}
	finding := cluster.Finding{Code: cluster.LowDisk, Node: "n2", Critical: true, Text: "text", Fix: "fix"}
	want := cluster.Status{
		NodeID:            "n1",
		ClusterID:         "c",
		Leader:            "n3",
		Role:              cluster.Follower,
		Ready:             true,
		Detail:            "detail",
		Term:              1,
		Committed:         2,
		Applied:           3,
		Verified:          4,
		Level:             5,
		PendingLevel:      7,
		PendingLevelTime:  time.Unix(9, 0).UTC(),
		Voters:            6,
		FailuresTolerated: -1,
		Servers:           []cluster.Server{server, {ID: "silent"}},
		Findings:          []cluster.Finding{finding},
		Backup:            cluster.Backup{Window: 1, Age: 2, Oldest: time.Unix(3, 4), ReadBack: time.Unix(7, 8), BaseBytes: 5, StateBytes: 6},
	}
	expectFilled(t, want, server, finding, want.Backup)

	if got := StatusFromProto(StatusToProto(want)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSteps_RoundTrip(t *testing.T) {
	want := []cluster.Step{{Action: cluster.LeaveCluster, Server: "n", FailuresTolerated: -1}}
	expectFilled(t, want[0])
	if got := StepsFromProto(StepsToProto(want)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestStatus_InvalidText expects that the error of a sink, which may be any
// bytes, does not make the status unreadable.
func TestStatus_InvalidText(t *testing.T) {
	s := cluster.Status{Detail: "\xff", Findings: []cluster.Finding{{Text: "\xff", Fix: "\xff"}}}
	if _, err := proto.Marshal(StatusToProto(s)); err != nil {
		t.Error(err)
	}
}

// TestConstants expects that the Go constants have the numbers of the schema.
func TestConstants(t *testing.T) {
	for n := range len(adminpb.ServerRole_name) + 1 {
		got := strings.ToUpper(cluster.ServerRole(n).String())
		if want := adminpb.ServerRole_name[int32(n)]; n > 0 && got != strings.TrimPrefix(want, "SERVER_ROLE_") {
			t.Errorf("server role %d is %q, and in the schema %q", n, got, want)
		}
	}

	got := fmt.Sprint(StepsFromProto([]*adminpb.Step{
		{NodeId: "a", Action: adminpb.StepAction_STEP_ACTION_BECOME_VOTER},
		{NodeId: "b", Action: adminpb.StepAction_STEP_ACTION_BECOME_STANDBY},
		{NodeId: "c", Action: adminpb.StepAction_STEP_ACTION_BECOME_LEADER},
		{NodeId: "d", Action: adminpb.StepAction_STEP_ACTION_LEAVE_CLUSTER},
	}))
	if want := "[a becomes a voter b becomes a standby server c becomes the leader d is removed]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
