//go:build !heavy && !long

package heavy

// Enabled reports whether the slowest tests run.
const Enabled = false

const isLong = false
