package nodeinfo

// DialError tells an operator in a short text why no tunnel to an address has
// opened. The text does not repeat the address.
type DialError struct {
	Text string
	Kind DialErrorKind
}

func (e *DialError) Error() string { return e.Text }

// DialErrorKind separates a node that has not started yet from a mistake in the
// setup.
type DialErrorKind int

const (
	// Unreachable means that nothing has responded, or that the node is
	// shutting down.
	Unreachable DialErrorKind = iota

	// Unresolved means that the name in the address has no IP address. A new
	// record may take some time to appear.
	Unresolved

	// Dropped means that a server has accepted the connection, and has then
	// closed it or has responded with a gateway error. A proxy does so while its
	// node is down. If the node runs, the setup is wrong.
	Dropped

	// Rejected means that a retry cannot help: the server is not a node, or its
	// TLS settings, its middleware or its node do not accept the caller.
	Rejected

	// Loop means that the address leads to the caller itself.
	Loop
)

// OwnAddress is the text with which a node rejects its own call. gRPC keeps only
// the text of a failed connection.
const OwnAddress = "this is the node's own address"
