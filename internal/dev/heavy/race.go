//go:build race

package heavy

const hasRaceDetector = true
