// Package soaktest runs all features together on three processes for a long
// time, while nodes fail. It has only a test, which needs Linux and MinIO:
//
//	make soak            # one hour; draws the chart of the reference
//	make soak SOAK=10m   # a shorter run draws nothing
//
// examples/docs/reference/soak.md describes the test and its last result.
package soaktest
