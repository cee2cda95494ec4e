//go:build !race

package replica

import "example.com/chat/internal/dev/heavy"

var (
	defaultScale = heavy.Choose(2, 40)
	defaultCuts  = heavy.Choose(16, 1)
	defaultFlips = heavy.Choose(60, 1000)
)
