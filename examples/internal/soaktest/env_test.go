//go:build linux && full

package soaktest

import _ "example.com/chat/internal/dev/testenv" // hides the settings of the developer
