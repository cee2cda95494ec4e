//go:build unix

package main

import _ "example.com/chat/internal/dev/testenv" // hides the settings of the developer
