//go:build linux && (heavy || full)

package proxytest

import _ "example.com/chat/internal/dev/testenv" // hides the settings of the developer
