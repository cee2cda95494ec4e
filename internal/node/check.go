package node

import (
	"fmt"
	"net"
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

// CheckAddress returns an error if address cannot be the address at which the
// other nodes reach a node. The text of the error begins with option, which
// names the setting that contains the address.
func CheckAddress(option, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err == nil && host != "" && port != "" && len(address) <= MaxAddress {
		return nil
	}
	return fmt.Errorf("%s %q: want host:port of at most %d bytes, at which the other nodes reach the node",
		option, address, MaxAddress)
}

// NoAddress is the address of a single node that advertises none. Raft demands
// an address, and this name never resolves (RFC 6761, section 6.4).
const NoAddress = "alone.invalid:0"
