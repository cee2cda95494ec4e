package config

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// ParseDuration is time.ParseDuration, but also accepts a number of days, such
// as "7d".
func ParseDuration(text string) (time.Duration, error) {
	digits, hasUnit := strings.CutSuffix(text, "d")
	// A number of days with 16 bits cannot overflow a Duration.
	if n, err := strconv.ParseUint(digits, 10, 16); err == nil && hasUnit {
		return time.Duration(n) * 24 * time.Hour, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("want a time such as 15m, 24h or 30d")
	}
	return d, nil
}
