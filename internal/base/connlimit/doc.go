// Package connlimit protects a port against floods of connections. The listener
// of [NewListener] limits their number, their TLS handshakes, and their share
// of CPU and memory, by client address. Connections of other nodes are exempt.
//
// rpc/internal/guard limits the calls on these connections, and its DESIGN.md
// lists each attack with its limit and its test.
package connlimit
