package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/nearest"
)

// Exit codes.
const (
	// exitFailed is the exit code if the cluster has rejected the command or is
	// unreachable, or if the user has interrupted the command.
	exitFailed = 1

	// ExitNotConfirmed is the exit code if a command has done nothing, because it
	// needs --yes.
	ExitNotConfirmed = 3

	// ExitUsage is the exit code after wrong usage, EX_USAGE of sysexits.h. It
	// is not 2, because the Go runtime ends with 2 after a crash, and a service
	// manager must restart the program after each crash.
	ExitUsage = 64
)

// ErrReported is the error of a command whose output already describes the
// problem. The program fails, and prints nothing more.
var ErrReported = errors.New("the command has reported a problem")

// ErrNotConfirmed stops a command that cannot be undone, after it has shown what
// it would do.
var ErrNotConfirmed = errors.New("nothing was done; add --yes to confirm")

func init() {
	cobra.EnableCommandSorting = false // the help begins with the common commands
	cobra.MousetrapHelpText = ""       // on Windows, a double click starts the program
}

// Execute runs the command below root that args names. A mistake in args causes
// a [config.UsageError].
func Execute(ctx context.Context, root *cobra.Command, args []string, out, errOut io.Writer) error {
	root.SetArgs(append([]string{}, args...)) // nil would stand for os.Args
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), "FlagUsages", "FlagUsagesWrapped 80"))
	root.SetFlagErrorFunc(suggestFlag)
	root.SilenceErrors = true
	root.SilenceUsage = true
	checkDefaultCommands(root)

	parsed := false
	root.PersistentPreRun = func(*cobra.Command, []string) { parsed = true }
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && !parsed {
		err = usagef("%w", err)
	}
	if errors.As(err, new(config.UsageError)) {
		return fmt.Errorf("%w\nRun '%s --help' for usage", err, cmd.CommandPath())
	}
	return err
}

// checkDefaultCommands makes the commands help and completion reject unknown
// arguments, for which cobra would print some help text and succeed.
func checkDefaultCommands(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "help":
			cmd.Args = checkTopic
		case "completion":
			cmd.Args = NoCommand
			cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
	}
}

// checkTopic checks that the arguments of a help command name a command.
func checkTopic(help *cobra.Command, args []string) error {
	topic, rest, err := help.Parent().Find(args)
	return cmp.Or(err, NoCommand(topic, rest))
}

// NoCommand is [cobra.NoArgs] with suggestions, which cobra makes only for the
// first word of a command line.
func NoCommand(cmd *cobra.Command, args []string) error {
	err := cobra.NoArgs(cmd, args)
	cmd.SuggestionsMinimumDistance = 2
	if err != nil {
		if names := cmd.SuggestionsFor(args[0]); len(names) > 0 {
			return fmt.Errorf("%w (did you mean %s?)", err, strings.Join(names, " or "))
		}
	}
	return err
}

// suggestFlag adds the most similar flag to the error about an unknown flag.
func suggestFlag(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		typed := cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName())
		if near := nearest.Name(typed, names); near != "" {
			return fmt.Errorf("%w (did you mean --%s?)", err, near)
		}
	}
	return err
}

// ExitCode prints the error of [Execute], and returns the exit code.
func ExitCode(ctx context.Context, program string, err error, errOut io.Writer) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrReported):
	case ctx.Err() != nil && errors.Is(err, context.Cause(ctx)):
		_, _ = fmt.Fprintf(errOut, "%s: interrupted\n", program)
	default:
		// The name of package chat means nothing to the user.
		lines := strings.Split(strings.TrimPrefix(err.Error(), "chat: "), "\n")
		for i := range lines {
			lines[i] = sanitize(lines[i]) // an error can quote any server
		}
		_, _ = fmt.Fprintf(errOut, "%s: %s\n", program, strings.Join(lines, "\n"))
	}

	switch {
	case errors.Is(err, ErrNotConfirmed):
		return ExitNotConfirmed
	case errors.As(err, new(config.UsageError)):
		return ExitUsage
	default:
		return exitFailed
	}
}
