package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/alecthomas/assert/v2"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/ctl"
)

var update = flag.Bool("update", false, "write the command reference")

// allCommands returns cmd and the commands below it, in the order of the help.
func allCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, child := range cmd.Commands() {
		all = append(all, allCommands(child)...)
	}
	return all
}

// output returns what a successful command line prints.
func output(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if err := run(t.Context(), args, nil, &out, io.Discard); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String()
}

// TestHelp checks that "help COMMAND" and "COMMAND --help" print the same text
// for each command, and that the text fits into 80 columns.
func TestHelp(t *testing.T) {
	for _, cmd := range allCommands(new(flags).newCommand(nil)) {
		words := strings.Fields(cmd.CommandPath())[1:]
		text := output(t, append([]string{"help"}, words...)...)
		if !strings.Contains(text, "Usage:\n  "+cmd.CommandPath()) || text != output(t, append(words, "--help")...) {
			t.Errorf("help %q: got\n%s", words, text)
		}

		for line := range strings.Lines(text) {
			if utf8.RuneCountInString(line) > 81 { // with the line feed
				t.Errorf("%q: too long: %s", words, line)
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Usage == "" {
				t.Errorf("%q: --%s has no description", words, f.Name)
			}
		})
	}

	if got, want := output(t, "client", "help", "send"), output(t, "help", "client", "send"); got != want {
		t.Errorf("client help send: got\n%s\nwant\n%s", got, want)
	}
}

// TestHelp_UnknownTopic checks that a mistyped command after "help", and a
// mistyped shell, are usage errors. They used to print another help text with
// exit code 0, which "source <(standalone completion bsh)" then executed.
func TestHelp_UnknownTopic(t *testing.T) {
	for line, want := range map[string]string{
		"help bakup":            "did you mean backup?",
		"help admin frobnicate": `"frobnicate" for "standalone admin"`,
		"help client regster":   "did you mean register?",
		"client help regster":   "did you mean register?",
		"completion bsh":        "did you mean bash",
	} {
		var out, errs strings.Builder
		err := run(t.Context(), strings.Fields(line), nil, &out, &errs)
		code := cli.ExitCode(t.Context(), "standalone", err, &errs)
		if code != cli.ExitUsage || out.Len() > 0 || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: exit code %d, %d bytes of output, %q, want %q", line, code, out.Len(), errs.String(), want)
		}
	}
}

// TestHelp_Completion checks that Tab completes the commands after the help
// command of the client, which is not that of cobra.
func TestHelp_Completion(t *testing.T) {
	if got := output(t, cobra.ShellCompNoDescRequestCmd, "client", "help", "regi"); !strings.Contains(got, "register\n") {
		t.Errorf("got %q, want register", got)
	}
}

// TestCompletion checks the words that the completion scripts receive. The
// program must not connect to a cluster for them.
func TestCompletion(t *testing.T) {
	for line, want := range map[string]string{
		"sta":                            "status",
		"--data":                         "--data-dir",
		"node --heart":                   "--heartbeat",
		"admin create-t":                 "create-token",
		"admin delete-room --y":          "--yes",
		"client --servers a:1 delete_ac": "delete_account",
	} {
		got := output(t, append([]string{cobra.ShellCompNoDescRequestCmd}, strings.Fields(line)...)...)
		if !strings.HasPrefix(got, want+"\n:") {
			t.Errorf("%s: got %q, want %s", line, got, want)
		}
	}
}

// TestReference checks that the command reference is up to date.
func TestReference(t *testing.T) {
	const file, heading = "../docs/reference/commands.md", "\n## node\n"
	before, rest, _ := strings.Cut(reference(new(flags).newCommand(nil)), heading)
	_, after, _ := strings.Cut(rest, "\n## ")
	want := before + heading + "\nRun one node. [Configuration](configuration.md) has its flags.\n\n## " + after

	if *update {
		assert.NoError(t, os.WriteFile(file, []byte(want), 0o666))
	}
	if got, err := os.ReadFile(file); string(got) != want {
		t.Errorf("%s is stale (%v); run go test ./examples/standalone -run TestReference -update", file, err)
	}
}

// TestReference_NodeFlags checks that configuration.md names each flag of a
// node.
func TestReference_NodeFlags(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/configuration.md")
	assert.NoError(t, err)
	node, _, err := new(flags).newCommand(nil).Find([]string{"node"})
	assert.NoError(t, err)
	assert.NotZero(t, node.LocalFlags().Lookup("bucket"))

	node.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && !strings.Contains(string(page), "`--"+f.Name+"`") {
			t.Errorf("configuration.md lacks --%s", f.Name)
		}
	})
}

const referenceHead = `<!-- Generated by: go test ./examples/standalone -run TestReference -update -->

# Commands

This page lists the commands and flags of [standalone](../../standalone). In a terminal, "standalone help COMMAND" shows the same
texts. The exit code is 0 after success, 64 after a mistake in the flags, arguments or configuration file, and 1 after any other failure.

For shell completion, run "source <(standalone completion bash)". "standalone help completion" also covers zsh, fish and PowerShell.
`

// withoutSharedHelp returns the help of a command without the paragraphs that
// several tools have.
func withoutSharedHelp(cmd *cobra.Command) string {
	if cmd.GroupID != "offline" {
		return cmd.Long
	}
	return strings.NewReplacer("\n\n"+ctl.NodeSettingsHelp, "", "\n\n"+config.BackupKeyHelp, "").Replace(cmd.Long)
}

// reference returns the command reference as Markdown. It describes the flags
// that the tools share only once, and lists the client's commands briefly.
func reference(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(referenceHead, `"`, "`"))
	block := func(text string) {
		if text != "" {
			fmt.Fprintf(&b, "\n```text\n%s\n```\n", strings.TrimRight(text, "\n"))
		}
	}

	admin, _, _ := root.Find([]string{"admin"})
	shared := admin.PersistentFlags()
	for _, cmd := range allCommands(root) {
		if cmd.HasParent() && cmd.Parent().Name() == "client" {
			siblings := cmd.Parent().Commands()
			i := slices.Index(siblings, cmd)
			if beginsGroup := i == 0 || cmd.GroupID != siblings[i-1].GroupID; beginsGroup {
				fmt.Fprintf(&b, "\n### %s\n\n", cmd.GroupID)
			}
			fmt.Fprintf(&b, "- `%s`: %s\n", cmd.Use, strings.ReplaceAll(strings.Join(strings.Fields(cmd.Long), " "), "*", "`*`"))
			continue
		}

		level := "##"
		path := strings.TrimPrefix(cmd.CommandPath(), "standalone ")
		if cmd.Parent() == admin {
			level = "###"
		}
		fmt.Fprintf(&b, "\n%s %s\n", level, path)
		if cmd.Long == "" || (cmd.GroupID == "online" && cmd != admin) {
			fmt.Fprintf(&b, "\n%s.\n", cmd.Short)
		} else {
			fmt.Fprintf(&b, "\n%s\n", strings.ReplaceAll(withoutSharedHelp(cmd), "*", "`*`"))
		}

		own := pflag.NewFlagSet("", pflag.ContinueOnError)
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f != shared.Lookup(f.Name) {
				own.AddFlag(f)
			}
		})
		if cmd.LocalFlags().Lookup("servers") == shared.Lookup("servers") {
			b.WriteString("It accepts the [shared flags](#shared-flags).\n")
		}
		block(cmd.UseLine() + "\n" + own.FlagUsagesWrapped(100))
		if cmd.HasExample() {
			b.WriteString("\nExamples:\n")
			block(cmd.Example)
		}
	}

	b.WriteString("\n## Shared flags\n\nThe tools for a running cluster accept these flags, and read the same variables as [admin](#admin).\n" +
		"Of these flags, the tools for backups and stopped nodes use only `--json`.\n" +
		"Tools with `--config-file` accept all settings of a [node](#node), and tools for backups read its `CHAT_BACKUP_KEY`.\n")
	block(shared.FlagUsagesWrapped(100))
	return b.String()
}
