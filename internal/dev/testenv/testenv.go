// Package testenv hides the developer's settings from the tests.
//
// Our programs read variables such as CHAT_SERVERS, CHAT_BUCKET and BUCKET, and
// so do the tools that tests start: git reads GIT_DIR, and the S3 client reads
// AWS_PROFILE. A test that inherited them could fail, or worse, change a real
// cluster. So when a test binary starts, this package removes every variable
// that it does not list. A test that needs another one calls t.Setenv.
//
// A package that reads variables or starts programs imports testenv in its file
// env_test.go. TestIsolation in package archtest checks that.
//
// The time zone, the locale and the temporary directory stay as they are,
// because chat has to work with all of them. CI sets unusual ones; see
// .ci/elsewhere.
package testenv

import (
	"math"
	"os"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
)

// kept matches the names of the variables that tests inherit, in upper case.
var kept = regexp.MustCompile(`^(` + strings.Join([]string{
	// The switches of our tests; see CONTRIBUTING.md.
	`CHAT_(BROWSER|DEPLOY|PYTHON|ROOT|S3|SYSTEM|TRAEFIK|UNICODE|RANDOM_.*|NAUGHTY_STRINGS|SCREENSHOTS)`,

	// The operating system: Unix, and then Windows.
	`PATH|PWD|HOME|USER|LOGNAME|TMPDIR|TZ|TZDIR|ZONEINFO|LANG|LANGUAGE|LC_.*|XDG_.*|(DY)?LD_.*|FONTCONFIG_.*`,
	`SYSTEMROOT|SYSTEMDRIVE|WINDIR|COMSPEC|PATHEXT|USERPROFILE|(LOCAL)?APPDATA|TMP|TEMP|WINE.*`,

	// The toolchains, their version managers, and their downloads.
	`GO[A-Z0-9]+|CGO_.*|CC|CXX|SDKROOT|DEVELOPER_DIR|NPM_CONFIG_.*|(ASDF|MISE|NIX|PYENV|VOLTA)_.*`,
	`(HTTPS?|ALL|NO)_PROXY|SSL_CERT_.*|NODE_EXTRA_CA_CERTS|NETRC`,
}, "|") + `)$`)

// isolatedVariable marks a process that a test has started. Such a process
// keeps its variables, because the test has chosen them.
const isolatedVariable = "TESTENV_ISOLATED"

func init() {
	if os.Getenv(isolatedVariable) == "" {
		isolate()
	}
}

func isolate() {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if !kept.MatchString(strings.ToUpper(name)) {
			_ = os.Unsetenv(name) // fails only for the hidden variables of Windows
		}
	}

	// The runtime has already read GOGC and GOMEMLIMIT.
	debug.SetGCPercent(100)
	debug.SetMemoryLimit(math.MaxInt64)
	for _, name := range []string{"GOGC", "GOMEMLIMIT", "GOBIN"} {
		_ = os.Unsetenv(name) // the name is valid
	}

	// Without these variables, tools would look for the developer's files. Go
	// never uses a proxy for loopback addresses, but curl and Python do.
	noProxy := "localhost,127.0.0.1,::1," + os.Getenv("NO_PROXY") + "," + os.Getenv("no_proxy")
	for name, value := range map[string]string{
		"AWS_CONFIG_FILE":             os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"GIT_CONFIG_GLOBAL":           os.DevNull,
		"GOWORK":                      "off",
		"no_proxy":                    noProxy,
		isolatedVariable:              "1",
	} {
		_ = os.Setenv(name, value) // the name is valid
	}
}

// Split splits a command line at spaces, except within a quoted Go string. Use
// it for a line with a path, because a path can contain spaces:
//
//	args := testenv.Split("backup --to " + strconv.Quote(t.TempDir()))
func Split(line string) []string {
	args := argument.FindAllString(line, -1)
	for i, arg := range args {
		if text, err := strconv.Unquote(arg); err == nil && arg[0] == '"' {
			args[i] = text
		}
	}
	return args
}

var argument = regexp.MustCompile(`"(\\.|[^"\\])*"|\S+`)
