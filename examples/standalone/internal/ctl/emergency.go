package ctl

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"example.com/chat/membership/cluster"
)

// EmergencyPage is the guide with one command for each emergency.
const EmergencyPage = "examples/docs/howto/emergency.md"

// emergency is a row of [EmergencyPage]. A tool cannot tell a lost disk from a
// machine that is only down, so it prints the condition with the command.
type emergency struct{ condition, command string }

var (
	oneLost = emergency{"if the disk of a node is lost, start that node with an empty directory", "node"}

	quorumLost = emergency{
		"only if the disks of half of the voters or more are lost for good, stop all nodes, and run on one that has its data",
		"recover --yes",
	}

	allLost = emergency{"if the disks of all nodes are lost, and the bucket has a backup, start each node with", "node --restore"}
)

// findEmergencies returns the emergencies that can be the cause of a status.
func findEmergencies(s cluster.Status) []emergency {
	isMissing := func(v cluster.Server) bool {
		isJoining := func(f cluster.Finding) bool { return f.Code == cluster.WaitingForNodes && f.Node == v.ID }
		return !v.Alive && !v.Leaving && !v.Stopped && !slices.ContainsFunc(s.Findings, isJoining)
	}
	isWaiting := s.Leader == "" && hasFinding(s.Findings, cluster.WaitingForNodes)

	switch {
	case hasFinding(s.Findings, cluster.SplitBrain), hasFinding(s.Findings, cluster.ClusterReplaced):
		return nil // the data may be in another cluster
	case hasFinding(s.Findings, cluster.NoQuorum):
		return []emergency{quorumLost}
	case isWaiting, hasFinding(s.Findings, cluster.SetupWrong):
		return []emergency{quorumLost, allLost} // a waiting node knows nothing of the others' disks
	case s.Leader != "" && slices.ContainsFunc(s.Servers, isMissing):
		return []emergency{oneLost}
	}
	return nil
}

// describeEmergencies returns lines with the commands for emergencies.
func (c *call) describeEmergencies(emergencies ...emergency) string {
	var text strings.Builder
	file := ""
	if slices.Contains(c.node.typed, "config-file") {
		file = " --config-file " + quoteForShell(valueOf(c.set, "config-file"))
	}
	for _, e := range emergencies {
		fmt.Fprintf(&text, "%s:\n  %s %s%s\n", e.condition, ShellCommand(os.Args[0]), e.command, file)
	}

	text.WriteString("this requires that node's settings")
	if slices.Contains(emergencies, oneLost) || slices.Contains(emergencies, allLost) {
		text.WriteString("; your own program replaces the node command")
	}
	if slices.Contains(emergencies, allLost) {
		text.WriteString(", and Options.Restore replaces --restore")
	}
	return text.String() + "\n" + EmergencyPage + " has the details, and what is lost"
}
