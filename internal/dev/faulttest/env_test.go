//go:build linux && (heavy || full || race)

package faulttest

import _ "example.com/chat/internal/dev/testenv" // hides the settings of the developer
