package nodeinfo

import (
	"fmt"
	"regexp"
)

var idPattern = regexp.MustCompile(fmt.Sprintf(`^[A-Za-z0-9._-]{1,%d}$`, MaxID))

// CheckID returns an error if id is not a valid node ID. The text of the error
// begins with option, which names the setting that contains the ID.
func CheckID(option, id string) error {
	if idPattern.MatchString(id) {
		return nil
	}
	return fmt.Errorf("%s %q: want 1 to %d letters from a to z or A to Z, digits, dots, dashes and underscores",
		option, id, MaxID)
}
