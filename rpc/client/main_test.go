package client

import (
	"os"
	"testing"

	"example.com/chat/internal/dev/heavy"
)

func TestMain(m *testing.M) { os.Exit(heavy.Run(m)) }
