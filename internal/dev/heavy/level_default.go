//go:build !heavy && !full

package heavy

// Enabled reports whether the slowest tests run.
const Enabled = false

const isFull = false
