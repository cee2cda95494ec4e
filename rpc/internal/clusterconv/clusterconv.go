// Package clusterconv converts between the types of package cluster and the
// messages of raftchat.admin.v1.ClusterService. The service and its client both
// need the conversions, and package cluster must not import generated code.
//
// The constants of roles and actions have the same numbers on both sides.
package clusterconv

import (
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// StatusToProto returns the message for a status.
func StatusToProto(s cluster.Status) *adminpb.ClusterStatus {
	p := &adminpb.ClusterStatus{
		NodeId:            s.NodeID,
		ClusterId:         s.ClusterID,
		LeaderId:          s.Leader,
		Role:              chatpb.Role(s.Role),
		Ready:             s.Ready,
		Detail:            validText(s.Detail),
		Term:              s.Term,
		Level:             s.Level,
		PendingLevel:      s.PendingLevel,
		CommittedIndex:    s.Committed,
		AppliedIndex:      s.Applied,
		VerifiedIndex:     s.Verified,
		Voters:            int32(s.Voters),
		FailuresTolerated: int32(s.FailuresTolerated),
		Backup:            backupToProto(s.Backup),
	}
	if !s.PendingLevelTime.IsZero() {
		p.PendingLevelTime = timestamppb.New(s.PendingLevelTime)
	}

	for _, v := range s.Servers {
		server := &adminpb.Server{
			Id:      v.ID,
			Address: v.Address,
			Role:    adminpb.ServerRole(v.Role),
			Alive:   v.Alive,
			Leaving: v.Leaving,
			Lag:     v.Lag,
			Zone:    v.Zone,
			Stopped: v.Stopped,
		}
		if !v.LastResponse.IsZero() {
			server.LastResponseTime = timestamppb.New(v.LastResponse)
		}
		p.Servers = append(p.Servers, server)
	}

	for _, f := range s.Findings {
		p.Findings = append(p.Findings, &adminpb.Finding{
			Code:     string(f.Code),
			NodeId:   f.Node,
			Critical: f.Critical,
			Text:     validText(f.Text),
			Fix:      validText(f.Fix),
		})
	}
	return p
}

// validText replaces invalid UTF-8, with which protobuf would fail to encode
// the whole status. Texts can quote file names and errors of the application.
func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// StatusFromProto returns the status in a message, which may be nil.
func StatusFromProto(p *adminpb.ClusterStatus) cluster.Status {
	s := cluster.Status{
		NodeID:            p.GetNodeId(),
		ClusterID:         p.GetClusterId(),
		Leader:            p.GetLeaderId(),
		Role:              cluster.Role(p.GetRole()),
		Ready:             p.GetReady(),
		Detail:            p.GetDetail(),
		Term:              p.GetTerm(),
		Level:             p.GetLevel(),
		PendingLevel:      p.GetPendingLevel(),
		Committed:         p.GetCommittedIndex(),
		Applied:           p.GetAppliedIndex(),
		Verified:          p.GetVerifiedIndex(),
		Voters:            int(p.GetVoters()),
		FailuresTolerated: int(p.GetFailuresTolerated()),
		Backup:            backupFromProto(p.GetBackup()),
	}
	if t := p.GetPendingLevelTime(); t != nil {
		s.PendingLevelTime = t.AsTime()
	}

	for _, v := range p.GetServers() {
		server := cluster.Server{
			ID:      v.Id,
			Address: v.Address,
			Role:    cluster.ServerRole(v.Role),
			Alive:   v.Alive,
			Leaving: v.Leaving,
			Lag:     v.Lag,
			Zone:    v.Zone,
			Stopped: v.Stopped,
		}
		if v.LastResponseTime != nil {
			server.LastResponse = v.LastResponseTime.AsTime().Local()
		}
		s.Servers = append(s.Servers, server)
	}

	for _, f := range p.GetFindings() {
		s.Findings = append(s.Findings, cluster.Finding{
			Code:     cluster.Code(f.Code),
			Node:     f.NodeId,
			Critical: f.Critical,
			Text:     f.Text,
			Fix:      f.Fix,
		})
	}
	return s
}

func backupToProto(b cluster.Backup) *adminpb.BackupStatus {
	if b.Window == 0 {
		return nil
	}

	p := &adminpb.BackupStatus{
		Window:     durationpb.New(b.Window),
		Age:        durationpb.New(b.Age),
		BaseBytes:  b.BaseBytes,
		StateBytes: b.StateBytes,
	}
	if !b.ReadBack.IsZero() {
		p.ReadBackTime = timestamppb.New(b.ReadBack)
	}
	if !b.Oldest.IsZero() {
		p.OldestTime = timestamppb.New(b.Oldest)
	}
	return p
}

func backupFromProto(p *adminpb.BackupStatus) cluster.Backup {
	b := cluster.Backup{
		Window:     p.GetWindow().AsDuration(),
		Age:        p.GetAge().AsDuration(),
		BaseBytes:  p.GetBaseBytes(),
		StateBytes: p.GetStateBytes(),
	}
	if p.GetReadBackTime() != nil {
		b.ReadBack = p.ReadBackTime.AsTime().Local()
	}
	if p.GetOldestTime() != nil {
		b.Oldest = p.OldestTime.AsTime().Local()
	}
	return b
}

// StepsToProto returns the messages for the steps of a removal.
func StepsToProto(steps []cluster.Step) (messages []*adminpb.Step) {
	for _, s := range steps {
		messages = append(messages, &adminpb.Step{
			Action:            adminpb.StepAction(s.Action),
			NodeId:            s.Server,
			FailuresTolerated: int32(s.FailuresTolerated),
		})
	}
	return messages
}

// StepsFromProto returns the steps in messages.
func StepsFromProto(messages []*adminpb.Step) (steps []cluster.Step) {
	for _, m := range messages {
		steps = append(steps, cluster.Step{
			Action:            cluster.StepAction(m.Action),
			Server:            m.NodeId,
			FailuresTolerated: int(m.FailuresTolerated),
		})
	}
	return steps
}
