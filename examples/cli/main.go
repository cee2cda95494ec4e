// Command cli is a chat client for the terminal. Without a command, it is
// interactive. With a command, it executes only this command, as the user of
// the last login command. "standalone client" is the same program.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"example.com/chat/examples/internal/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Run(ctx, "cli", os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
