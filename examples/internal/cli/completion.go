package cli

import (
	"fmt"
	"hash/fnv"
	"os"
	"slices"
	"strings"
	"sync"
)

const (
	maxNames = 1000 // names that the completion remembers
	maxLines = 200  // lines in the history
)

// nameList remembers the names of users and rooms that the client has printed,
// so that Tab can complete them. It is safe for concurrent use.
type nameList struct {
	mu sync.Mutex // guards names

	// names has the newest name last. The names of rooms begin with roomMark.
	names []string
}

// addFrom adds the names in a printed object.
func (n *nameList) addFrom(object map[string]any) {
	for key, mark := range map[string]string{"user": "", "sender": "", "conversation": "", "room": roomMark} {
		if name, ok := object[key].(string); ok && name != "" {
			n.add(mark + name)
		}
	}
}

// add adds a name, unless it has several words or is already known. If the list
// is full, the oldest name is dropped.
func (n *nameList) add(name string) {
	name = sanitize(name)
	n.mu.Lock()
	defer n.mu.Unlock()
	if !strings.Contains(name, " ") && !slices.Contains(n.names, name) {
		n.names = append(n.names[max(len(n.names)-maxNames+1, 0):], name)
	}
}

func (n *nameList) all() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.names)
}

// complete returns the text that Tab inserts after the text before the cursor.
// The first word becomes a command, and other words become names. In an open
// conversation, the first word is a command only if it begins with a slash. If
// there are several candidates, complete extends the word to their common
// prefix.
func (s *session) complete(before string) string {
	start := strings.LastIndexAny(before, " \n") + 1
	isFirst := strings.TrimSpace(before[:start]) == ""
	hasSlash := strings.HasPrefix(before[start:], "/")
	isMention := strings.HasPrefix(before[start:], "@")

	candidates := s.out.names.all()
	if isFirst && (hasSlash || s.open.Load() == nil) {
		candidates = commandNames()
	}
	if isMention || (isFirst && hasSlash) {
		start++ // keep the mark of a mention or of a command
	}
	word := before[start:]

	common := ""
	matches := 0
	for _, candidate := range candidates {
		if !strings.HasPrefix(candidate, word) {
			continue
		}
		matches++
		if matches == 1 {
			common = candidate
		}
		for !strings.HasPrefix(candidate, common) {
			runes := []rune(common)
			common = string(runes[:len(runes)-1])
		}
	}

	if matches == 1 {
		common += " "
	}
	return strings.TrimPrefix(common, word)
}

// history contains the entered lines, except those that may contain a password.
type history struct {
	lines []inputLine
	index int       // of the line in the editor, or len(lines) for the draft
	draft inputLine // the line that the user has not entered yet
}

func (h *history) add(line inputLine) {
	containsPassword := line.maskPasswords() != line.text
	if strings.TrimSpace(line.text) != "" && !containsPassword {
		h.lines = append(h.lines[max(len(h.lines)-maxLines+1, 0):], line)
	}
	h.index = len(h.lines)
}

// move returns the line that is step lines after the one in the editor.
func (h *history) move(current inputLine, step int) inputLine {
	if h.index == len(h.lines) {
		h.draft = current
	}
	h.index = min(max(h.index+step, 0), len(h.lines))
	if h.index == len(h.lines) {
		return h.draft
	}
	return h.lines[h.index]
}

// nameColours contains ANSI colours that are readable on dark and light
// backgrounds.
var nameColours = []int{31, 32, 33, 34, 35, 36, 91, 92, 94, 95, 96}

// colourName returns a name in a colour that depends only on the name.
func colourName(name string) trustedText {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name)) // never fails
	colour := nameColours[h.Sum32()%uint32(len(nameColours))]
	return trustedText(fmt.Sprintf("\x1b[%dm%s\x1b[0m", colour, name))
}

// colourEnabled returns false if NO_COLOR is set or the terminal has no
// colours.
func colourEnabled() bool { return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" }
