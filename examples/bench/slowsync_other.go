//go:build unix && !linux

package main

import (
	"errors"
	"time"
)

const memoryDir = ""

func withSlowSync(time.Duration, func() error) error {
	return errors.New("a profile with a simulated disk needs Linux")
}
