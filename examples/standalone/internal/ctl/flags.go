package ctl

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/nearest"
)

// connectionFlags are the flags of online tools that variables such as
// CHAT_SERVERS can replace.
var connectionFlags = []string{"servers", "secret-file", "tls-ca", "tls-cert", "tls-key"}

const connectionHelp = `
CHAT_SERVERS, CHAT_SECRET_FILE, CHAT_TLS_CA, CHAT_TLS_CERT and CHAT_TLS_KEY
replace the flags of these names.
`

// flags contains the arguments of a call, and the flags of all tools. The flags
// that the tool does not accept keep their defaults.
type flags struct {
	set       *flag.FlagSet // the flags that the tool accepts
	arguments []string

	connection config.Connection
	servers    []string
	tls        *tls.Config // nil without TLS
	secretFile string

	from, to, id, host, dataDir string
	lost                        string // node IDs, separated by commas
	port                        int
	yes, ready, resetTime       bool

	bucket, time string
	takeBucket   bool

	users                      string // name of a file
	dryRun, skipErrors, public bool

	adminFlags
}

// defineFlags defines the flags that the usage of the tool names, and the flags
// that all online or all offline tools have.
func (c *call) defineFlags() {
	all := flag.NewFlagSet("", flag.ContinueOnError)
	all.StringVar(&c.from, "from", "", "the backup `file`, or - for the standard input")
	all.StringVar(&c.to, "to", "", "the new backup `file`, or - for the standard output")
	all.StringVar(&c.id, "id", "", "the `name` of the node")
	all.StringVar(&c.host, "host", "localhost", "the `host` name or IP address of the node")
	all.IntVar(&c.port, "port", 0, "the `port` of the node")
	all.StringVar(&c.dataDir, "data-dir", "", "the data `directory` of the node")
	all.StringVar(&c.lost, "lost", "", "the `names` of all other servers, separated by commas; name them only\n"+
		"if they can never run again with their data; if the directory is\ndamaged, also name its node")
	all.BoolVar(&c.ready, "ready", false,
		"print nothing; the exit code is 0 if all nodes of --servers serve\nclients, and otherwise 1")
	all.BoolVar(&c.resetTime, "reset-time", false,
		"set the time of the log back to the clock of this machine; if the\nclock is behind, messages expire too early")
	all.StringVar(&c.bucket, "bucket", "", "the bucket of the cluster: an S3 `URL` or a directory")
	all.StringVar(&c.time, "time", "", "restore the changes before this `time`: 2026-03-01T14:05:09Z,\n"+
		`"2026-03-01 14:05:09" in local time, or "10m ago" (default: all)`)
	all.BoolVar(&c.takeBucket, "take-bucket", false,
		"replace the old cluster, which then stores no more files and no\nbackup; without this flag, the bucket is only read")
	all.BoolVar(&c.yes, "yes", false, "execute the steps; without this flag, they are only shown")
	all.BoolVar(&c.dryRun, "dry-run", false, "only check the file")
	all.BoolVar(&c.skipErrors, "skip-errors", false,
		"import a file although some lines have errors; their messages\ncannot be added later")
	all.BoolVar(&c.public, "public", false, "make rooms with names and public channels of Slack readable for\n"+
		"everybody who has or registers an account")
	all.StringVar(&c.users, "users", "",
		"a JSON `file` that maps user names to those of the cluster, such as\n"+`{"ada": "auth0|4711"}`+
			"; only the names to which it maps may be\naccounts with a password")
	c.adminFlags.addTo(all)

	c.set = flag.NewFlagSet(c.name, flag.ContinueOnError)
	c.set.SetOutput(io.Discard)
	words := strings.FieldsFunc(c.usage, func(r rune) bool { return r != '-' && !unicode.IsLetter(r) })
	all.VisitAll(func(f *flag.Flag) {
		if slices.Contains(words, "--"+f.Name) {
			c.set.Var(f.Value, f.Name, f.Usage)
		}
	})
	if c.online {
		c.connection.AddFlags(c.set)
		c.set.StringVar(&c.secretFile, "secret-file", "",
			"the `file` with the cluster secret (default data/cluster.secret)")
	} else {
		c.set.BoolVar(&c.connection.JSON, "json", false, "print one JSON object per line")
	}
}

// parse parses flags and arguments in any order. An online tool also reads the
// environment and the files for TLS.
func (c *call) parse(args []string) error {
	for {
		if err := c.set.Parse(args); err != nil {
			return nearest.Flag(c.set, err)
		}
		if c.set.NArg() == 0 {
			break
		}
		c.arguments = append(c.arguments, c.set.Arg(0))
		args = c.set.Args()[1:]
	}
	if c.online {
		err := config.SetFromEnvironment(c.set, connectionFlags...)
		if err == nil {
			c.servers, err = c.connection.Servers()
		}
		if err == nil && len(c.servers) == 0 {
			err = errors.New("no servers; use a flag such as --servers localhost:8001, or the variable CHAT_SERVERS")
		}
		if err == nil {
			c.tls, err = c.connection.TLS.Config()
		}
		if err != nil {
			return err
		}
	}
	return c.checkUsage()
}

// checkUsage checks the number of arguments, and that the required flags are
// there, against the usage of the tool.
func (c *call) checkUsage() error {
	most := 0
	for i, w := range strings.Fields(c.usage) {
		if strings.Contains(w, "--") { // the arguments precede the flags
			break
		}
		name, repeats := strings.CutSuffix(w, "...")
		if i >= len(c.arguments) && !strings.HasPrefix(name, "[") {
			return fmt.Errorf("%s is missing", name)
		}
		if most = i + 1; repeats {
			most = math.MaxInt
		}
	}
	if len(c.arguments) > most {
		return fmt.Errorf("unexpected argument %q", c.arguments[most])
	}
	for w := range strings.FieldsSeq(c.usage) {
		name, required := strings.CutPrefix(w, "--")
		if f := c.set.Lookup(name); required && f.Value.String() == f.DefValue {
			return fmt.Errorf("--%s is missing", name)
		}
	}
	return nil
}

// printHelp prints the help of the tool.
func (c *call) printHelp() {
	_, _ = fmt.Fprintf(c.out, "%s\n  %s\n\nFlags:\n", breakSynopsis(c.synopsis()), c.description)
	c.set.SetOutput(c.out)
	c.set.PrintDefaults()
	if c.online {
		_, _ = fmt.Fprint(c.out, connectionHelp)
	}
}

func (c *call) synopsis() string {
	return strings.TrimSpace("standalone " + c.name + " " + c.usage)
}

// breakSynopsis breaks a line before optional flags, so that it fits into 80
// columns.
func breakSynopsis(line string) string {
	if len(line) > 80 {
		if i := strings.LastIndex(line[:81], " ["); i > 4 {
			return line[:i] + "\n" + breakSynopsis("   "+line[i:])
		}
	}
	return line
}

// wrapUsage returns the [config.UsageError] for a mistake in the flags or the
// arguments.
func (c *call) wrapUsage(err error) error {
	return config.UsageErrorf("%s: %w; usage: %s", c.name, err, c.synopsis())
}
