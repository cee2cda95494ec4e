// Package finding creates the findings that the parts of a node report. It is
// not public API: applications only read a [cluster.Finding].
package finding

import (
	"fmt"
	"strings"
	"unicode"

	"example.com/chat/membership/cluster"
)

// Critical returns a finding about a problem that affects clients, or that will
// affect them after the next failure. id is the node that has the problem, or
// empty for the whole cluster. text describes the problem, and fix the remedy.
func Critical(code cluster.Code, id, text, fix string) cluster.Finding {
	return cluster.Finding{Code: code, Node: id, Critical: true, Text: cleanText(text), Fix: fix}
}

// Warning is like [Critical], for a finding that is not critical.
func Warning(code cluster.Code, id, text, fix string) cluster.Finding {
	return cluster.Finding{Code: code, Node: id, Text: cleanText(text), Fix: fix}
}

// cleanText makes a text safe for a status and a terminal. It often quotes an
// error that another program has chosen.
func cleanText(text string) string {
	return strings.Join(strings.FieldsFunc(fmt.Sprintf("%.2000s", text), unicode.IsControl), " ")
}
