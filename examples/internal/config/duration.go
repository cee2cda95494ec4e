package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ParseDuration is time.ParseDuration, but also accepts a number of days, such
// as "7d", and of minutes, such as "15min".
func ParseDuration(text string) (time.Duration, error) {
	digits, hasUnit := strings.CutSuffix(text, "d")
	// A number of days with 16 bits cannot overflow a Duration.
	if n, err := strconv.ParseUint(digits, 10, 16); err == nil && hasUnit {
		return time.Duration(n) * 24 * time.Hour, nil
	}

	if number, hasUnit := strings.CutSuffix(text, "min"); hasUnit {
		text = number + "m"
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("want a time such as 15m, 24h or 30d")
	}
	return d, nil
}

// ParseRetention is [ParseDuration] for a time after which data is deleted. It
// rejects "6m", because somebody who means months would lose almost everything.
func ParseRetention(text string) (time.Duration, error) {
	const advice = "write months and years in days, such as 180d, hours as 24h, and minutes as 6min"

	d, err := ParseDuration(text)
	switch {
	case err != nil:
		return 0, errors.New(advice)
	case strings.TrimLeft(text, "+-.0123456789") == "m":
		return 0, fmt.Errorf("the unit m can mean minutes or months; %s", advice)
	}
	return d, nil
}
