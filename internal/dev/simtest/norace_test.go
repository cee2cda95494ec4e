//go:build !race && (heavy || full)

package simtest

import "example.com/chat/internal/dev/heavy"

var defaultSeeds = heavy.Choose(1, 5)
