//go:build full

package heavy

// Enabled reports whether the slowest tests run.
const Enabled = true

const isFull = true
