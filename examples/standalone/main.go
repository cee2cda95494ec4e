// Command standalone runs nodes of a chat cluster.
//
// With --id, it runs one node. That part of the program is in this directory,
// and is meant to be copied; begin with node.go.
//
// Without flags, it runs a demo cluster of three nodes on this machine. With
// --smoke, it kills the leader of such a cluster, and checks that no message is
// lost. Its subcommands are a terminal client and the tools of an operator;
// --help lists them. The packages in examples/internal implement these parts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/ctl"
	"example.com/chat/examples/standalone/internal/demo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	if len(os.Args) > 1 && os.Args[1] == "client" {
		code := cli.Run(ctx, "standalone client", os.Args[2:], os.Stdin, os.Stdout, os.Stderr)
		stop()
		os.Exit(code)
	}
	err := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stopped := ctx.Err() != nil && errors.Is(err, context.Cause(ctx))
	stop()
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
	case errors.Is(err, ctl.ErrReported):
		os.Exit(1)
	case stopped:
		fmt.Fprintln(os.Stderr, "standalone: interrupted")
		os.Exit(1)
	case errors.As(err, new(config.UsageError)):
		printError(err)
		os.Exit(cli.ExitUsage)
	default:
		printError(err)
		os.Exit(1)
	}
}

// printError prints an error without the name of package chat, which means
// nothing to the user of this program.
func printError(err error) {
	fmt.Fprintf(os.Stderr, "standalone: %s\n", strings.TrimPrefix(err.Error(), "chat: "))
}

// run executes the program, except for the client subcommand, until ctx ends.
func run(ctx context.Context, args []string, in io.Reader, out, log io.Writer) error {
	if ok, err := ctl.Run(ctx, args, in, out, log); ok {
		return ctl.WithAdvice(err)
	}
	f, err := parseFlags(args, out)
	if err != nil {
		return err
	}
	if f.stopWithStdin {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		stdin := in
		go func() { // ends with the standard input
			_, _ = io.Copy(io.Discard, stdin) // an error ends the input, too
			cancel()
		}()
		in = strings.NewReader("")
	}
	switch {
	case f.id != "":
		ignoreHangup(out)
		err = runNode(ctx, f, out, log)
	case f.smoke:
		err = demo.Smoke(ctx, out)
	default:
		err = demo.Run(ctx, demo.Options{Nodes: f.nodes, DataDir: f.dataDir, JSON: f.json}, in, out)
	}
	return ctl.WithAdvice(err)
}

// ignoreHangup keeps SIGHUP from stopping a node that runs as a service. Tools
// send this signal after they have renewed a certificate, which the node
// notices by itself. If out is a terminal, the signal means that the user has
// left, and still stops the node.
func ignoreHangup(out io.Writer) {
	if file, ok := out.(*os.File); ok && !term.IsTerminal(int(file.Fd())) {
		signal.Ignore(syscall.SIGHUP)
	}
}
