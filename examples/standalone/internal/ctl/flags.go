package ctl

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/config"
)

// connectionFlags are the flags of online tools that variables such as
// CHAT_SERVERS can replace.
var connectionFlags = []string{"servers", "secret-file", "tls-ca", "tls-cert", "tls-key"}

const connectionHelp = `CHAT_SERVERS, CHAT_SECRET_FILE, CHAT_TLS_CA, CHAT_TLS_CERT and CHAT_TLS_KEY
replace the flags of these names.`

// flags contains the arguments of a call, and the flags of all tools. The flags
// that the tool does not accept keep their defaults.
type flags struct {
	set       *pflag.FlagSet // the flags that the tool accepts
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

	keyPrefix string
	userList  string // name of a file

	adminFlags
}

// defineFlags returns all flags that the usage of a tool can name, and the
// flags that each online tool has.
func (c *call) defineFlags() (all, connection *pflag.FlagSet) {
	all = pflag.NewFlagSet("", pflag.ContinueOnError)
	all.StringVar(&c.from, "from", "", "the backup `file`, or - for the standard input")
	all.StringVar(&c.to, "to", "", "the new backup `file`, or - for the standard output")
	all.StringVar(&c.id, "id", "", "the `name` of the node (default: that in --data-dir, or n1)")
	all.StringVar(&c.host, "host", "localhost", "the `host` name or IP address of the node")
	all.IntVar(&c.port, "port", 0, "the `port` of the node (default: the address in --data-dir, or none)")
	all.StringVar(&c.dataDir, "data-dir", "", "the data `directory` of the node")
	all.String("config-file", "", "the JSON `file` with the settings of the node")
	all.StringVar(&c.lost, "lost", "", "the `names` of all other servers, separated by commas; name them only "+
		"if they can never run again with their data; if the directory is corrupt, also name its node")
	all.BoolVar(&c.ready, "ready", false,
		"print nothing; the exit code is 0 if all nodes of --servers serve clients, and otherwise 1")
	all.BoolVar(&c.resetTime, "reset-time", false,
		"set the cluster time back to the clock of this machine; if the clock is behind, messages expire too early")
	all.StringVar(&c.bucket, "bucket", "", "the bucket of the cluster: an S3 `URL` or a directory")
	all.StringVar(&c.time, "time", "", "point-in-time recovery: restore the changes before this `time`: 2026-03-01T14:05:09Z, "+
		`"2026-03-01 14:05:09" in local time, or "10m ago" (default: all)`)
	all.BoolVar(&c.takeBucket, "take-bucket", false,
		"replace the old cluster, which then stores no more files and no backup; without this flag, the bucket is only read")
	all.BoolVar(&c.yes, "yes", false, "execute the steps; without this flag, they are only shown")
	all.BoolVar(&c.dryRun, "dry-run", false, "only check the file")
	all.BoolVar(&c.skipErrors, "skip-errors", false,
		"import a file although some lines have errors; their messages cannot be added later")
	all.BoolVar(&c.public, "public", false, "make rooms with names and public channels of Slack readable for "+
		"everybody who has or registers an account; it does not change the rooms of an export")
	all.StringVar(&c.users, "users", "",
		"a JSON `file` that maps user names to those of the cluster, such as "+`{"ada": "auth0|4711"}`+
			"; only the names to which it maps may be accounts with a password")
	all.StringVar(&c.keyPrefix, "key-prefix", "",
		"export only the rooms whose keys begin with this `text`, such as acme:, and what --user-list selects")
	all.StringVar(&c.userList, "user-list", "", "a text `file` with one user in each line; export only these users, "+
		"their direct and private rooms, the other rooms that only they use, and what --key-prefix selects")
	c.adminFlags.addTo(all)

	connection = pflag.NewFlagSet("", pflag.ContinueOnError)
	c.connection.AddFlags(connection)
	connection.StringVar(&c.secretFile, "secret-file", "", "the `file` with the cluster secret (default data/cluster.secret)")
	return all, connection
}

// resolveConnection reads the environment and the files for TLS.
func (c *call) resolveConnection() error {
	err := config.SetFromEnvironment(c.set, connectionFlags...)
	if err != nil {
		return err
	}

	if c.servers, err = c.connection.Servers(); err != nil {
		return err
	}
	if len(c.servers) == 0 {
		return errors.New("no servers; use a flag such as --servers localhost:8001, or the variable CHAT_SERVERS")
	}

	c.tls, err = c.connection.TLS.Config()
	return err
}

// checkUsage checks the number of arguments, and that the required flags have
// values. [cobra.Command.MarkFlagRequired] would accept an empty value, such as
// that of an unset shell variable.
func (t tool) checkUsage(cmd *cobra.Command, args []string) error {
	most := 0
	for i, w := range strings.Fields(t.usage) {
		if strings.Contains(w, "--") { // the arguments precede the flags
			break
		}
		name, repeats := strings.CutSuffix(w, "...")
		if i >= len(args) && !strings.HasPrefix(name, "[") {
			return fmt.Errorf("%s is missing", name)
		}
		most = i + 1
		if repeats {
			most = math.MaxInt
		}
	}
	if len(args) > most {
		return fmt.Errorf("unexpected argument %q", args[most])
	}

	for w := range strings.FieldsSeq(t.usage) {
		name, required := strings.CutPrefix(w, "--")
		if f := cmd.Flags().Lookup(name); required && f.Value.String() == f.DefValue {
			return fmt.Errorf("--%s is missing", name)
		}
	}
	return nil
}
