//go:build long

package heavy

// Enabled reports whether the slowest tests run.
const Enabled = true

const isLong = true
