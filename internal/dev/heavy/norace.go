//go:build !race

package heavy

const hasRaceDetector = false
