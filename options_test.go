package chat

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket"
)

// validOptions returns the options of a node that forms a cluster with another
// node.
func validOptions(dir string) Options {
	return Options{
		NodeID:          "app-1",
		DataDir:         dir,
		Advertise:       "app-1.internal:8443",
		Seeds:           []string{"app-1.internal:8443", "app-2.internal:8443"},
		BootstrapExpect: 2,
		ClusterSecret:   bytes.Repeat([]byte("s"), minSecretSize),
	}
}

// TestOptions_Faults: New rejects each invalid option with an error that names
// the field and the valid values, and creates no directory.
func TestOptions_Faults(t *testing.T) {
	for name, tt := range map[string]struct {
		spoil func(*Options)
		want  string // empty if the options are valid
	}{
		"none": {func(*Options) {}, ""},
		"users without a login": {func(o *Options) {
			o.LookupUser = func(context.Context, string) (Identity, error) { return Identity{}, nil }
		}, "LookupUser is set, but Authenticator is not"},
		"hidden rooms without rejected calls": {func(o *Options) {
			o.BatchAuthorizer = func(context.Context, []Action) ([]bool, error) { return nil, nil }
		}, "BatchAuthorizer is set, but Authorizer is not"},
		"a backup without a bucket": {func(o *Options) { o.BackupWindow = time.Hour }, "BackupWindow is set, but Bucket is not"},
		"a window in days": {func(o *Options) {
			o.Bucket = new(bucket.Dir)
			o.BackupWindow = 7
		}, "BackupWindow 7ns"},
		"no node id":                 {func(o *Options) { o.NodeID = "" }, `NodeID "": want 1 to 64 letters`},
		"a node id of 65 bytes":      {func(o *Options) { o.NodeID = strings.Repeat("x", 65) }, "NodeID"},
		"a node id of 64 bytes":      {func(o *Options) { o.NodeID = strings.Repeat("x", 64) }, ""},
		"a node id with a slash":     {func(o *Options) { o.NodeID = "../x" }, "NodeID"},
		"a node id with a line feed": {func(o *Options) { o.NodeID = "x\n" }, "NodeID"},
		"a node id with an umlaut":   {func(o *Options) { o.NodeID = "ä" }, "NodeID"},
		"a sink without a function":  {func(o *Options) { o.Sinks = map[string]Sink{"a": {}} }, `"a" has no Deliver`},
		"a bot without a function":   {func(o *Options) { o.Bots = map[string]Bot{"a": {}} }, `"a" has no Answer`},
		"no directory":               {func(o *Options) { o.DataDir = "" }, "DataDir is empty"},
		"no address":                 {func(o *Options) { o.Advertise = "" }, `Advertise "": want host:port`},
		"a URL with a query":         {func(o *Options) { o.Advertise = "http://n1/chat/?a" }, "Advertise: a URL contains a user, a query"},
		"http with certificates": {func(o *Options) {
			o.Advertise = "http://n1/"
			o.ClusterSecret = nil
			o.PeerTLS = &tls.Config{RootCAs: x509.NewCertPool()}
		}, "want https://"},
		"no host":               {func(o *Options) { o.Advertise = ":8443" }, `Advertise ":8443"`},
		"no port":               {func(o *Options) { o.Advertise = "app-1.internal" }, "Advertise"},
		"an empty port":         {func(o *Options) { o.Advertise = "app-1.internal:" }, "Advertise"},
		"IPv6 without brackets": {func(o *Options) { o.Advertise = "::1:8443" }, "Advertise"},
		"IPv6":                  {func(o *Options) { o.Advertise = "[fd00::1]:8443" }, ""},
		"a long address":        {func(o *Options) { o.Advertise = strings.Repeat("x", 124) + ":8443" }, "Advertise"},
		"a seed without a port": {func(o *Options) { o.Seeds = append(o.Seeds, "app-3") }, `Seeds: "app-3"`},
		"an empty seed":         {func(o *Options) { o.Seeds = append(o.Seeds, "") }, `Seeds: ""`},
		"less than no nodes":    {func(o *Options) { o.BootstrapExpect = -1 }, "BootstrapExpect -1: want 0 to 64"},
		"too many nodes":        {func(o *Options) { o.BootstrapExpect = 65 }, "BootstrapExpect 65"},
		"to join nobody": {func(o *Options) {
			o.BootstrapExpect = 0
			o.Seeds = nil
		}, "BootstrapExpect is 0, so the node joins a cluster, but Seeds does not contain another node's address"},
		"to join itself": {func(o *Options) {
			o.BootstrapExpect = 0
			o.Seeds = o.Seeds[:1]
		}, "BootstrapExpect is 0"},
		"to join":            {func(o *Options) { o.BootstrapExpect = 0 }, ""},
		"alone, with others": {func(o *Options) { o.BootstrapExpect = 1 }, "BootstrapExpect is 1, so the node forms a cluster of its own, but Seeds contains addresses of other nodes: app-2.internal:8443"},
		"alone": {func(o *Options) {
			o.BootstrapExpect = 1
			o.Seeds = nil
		}, ""},
		"alone, and its own seed": {func(o *Options) {
			o.BootstrapExpect = 1
			o.Seeds = o.Seeds[:1]
		}, ""},
		"together with nobody": {func(o *Options) { o.Seeds = nil }, "BootstrapExpect is 2, but Seeds does not contain another node's address"},
		"a long cluster name":  {func(o *Options) { o.ClusterName = strings.Repeat("x", 65) }, "ClusterName is 65 bytes long"},
		"a short secret":       {func(o *Options) { o.ClusterSecret = o.ClusterSecret[1:] }, "ClusterSecret is 31 bytes long: want at least 32"},
		"a short backup key":   {func(o *Options) { o.BackupKey = []byte("s") }, "BackupKey is 1 bytes long"},
		"the secret as key":    {func(o *Options) { o.BackupKey = o.ClusterSecret }, "BackupKey is the ClusterSecret"},
		"a short old secret":   {func(o *Options) { o.OldClusterSecret = []byte("s") }, "OldClusterSecret is 1 bytes long: want the former ClusterSecret, or none"},
		"only an old secret": {func(o *Options) {
			o.OldClusterSecret = o.ClusterSecret
			o.ClusterSecret = nil
			o.PeerTLS = &tls.Config{RootCAs: x509.NewCertPool()}
		}, "OldClusterSecret is set, but ClusterSecret is not"},
		"no secret": {func(o *Options) { o.ClusterSecret = nil }, "ClusterSecret and PeerTLS are empty"},
		"no secret, on one machine": {func(o *Options) {
			o.ClusterSecret = nil
			o.Advertise = "127.0.0.1:8443"
		}, "ClusterSecret and PeerTLS are empty"},
		"no secret, to join": {func(o *Options) {
			o.ClusterSecret = nil
			o.BootstrapExpect = 0
		}, "ClusterSecret and PeerTLS are empty"},
		"TLS without an authority": {func(o *Options) {
			o.ClusterSecret = nil
			o.PeerTLS = &tls.Config{}
		}, "PeerTLS has no RootCAs"},
		"no secret, but TLS": {func(o *Options) {
			o.ClusterSecret = nil
			o.PeerTLS = &tls.Config{RootCAs: x509.NewCertPool()}
		}, ""},
		"only a directory":     {func(o *Options) { *o = Options{DataDir: o.DataDir} }, ""},
		"a proxy with a name":  {func(o *Options) { o.TrustedProxies = []string{"ingress"} }, `TrustedProxies: "ingress" is neither`},
		"everybody is a proxy": {func(o *Options) { o.TrustedProxies = []string{"0.0.0.0/0"} }, "forge its address"},
		"no secret, alone": {func(o *Options) {
			o.ClusterSecret = nil
			o.BootstrapExpect = 1
			o.Seeds = nil
		}, ""},
		"a fast heartbeat":         {func(o *Options) { o.Heartbeat = 49 * time.Millisecond }, "Heartbeat 49ms: want 50ms or more"},
		"a heartbeat back in time": {func(o *Options) { o.Heartbeat = -time.Second }, "Heartbeat -1s"},
		"an impatient disk":        {func(o *Options) { o.DiskTimeout = 99 * time.Millisecond }, "DiskTimeout 99ms: want 100ms or more"},
		"an even number of voters": {func(o *Options) { o.MaxVoters = 4 }, "MaxVoters 4: want a positive odd number"},
		"a zone with a space":      {func(o *Options) { o.Zone = "us east" }, `Zone "us east": want 1 to 64 letters`},
		"less than no voters":      {func(o *Options) { o.MaxVoters = -3 }, "MaxVoters -3"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			o := validOptions(dir)
			tt.spoil(&o)

			err := o.withDefaults().validate()
			if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if err == nil {
				return
			}
			if lines := strings.Count(err.Error(), "\n") + 1; lines != 1 {
				t.Errorf("got %d lines for one invalid option: %v", lines, err)
			}

			if n, err := New(o); err == nil {
				t.Error("New accepted the options", n.Close())
			}
			if made, err := filepath.Glob(dir); err != nil || len(made) > 0 {
				t.Errorf("New created %v, %v", made, err)
			}
		})
	}
}

// TestOptions_AllFaults: one error describes all invalid options, but does not
// contain the secret.
func TestOptions_AllFaults(t *testing.T) {
	o := validOptions("")
	o.NodeID = "app 1"
	o.Advertise = "app-1"
	o.MaxVoters = 2
	o.Heartbeat = time.Millisecond

	_, err := New(o)
	if err == nil {
		t.Fatal("New accepted the options")
	}

	for _, field := range []string{"NodeID", "DataDir", "Advertise", "MaxVoters", "Heartbeat"} {
		if !strings.Contains(err.Error(), field) {
			t.Errorf("the error does not name %s: %v", field, err)
		}
	}
	if lines := strings.Count(err.Error(), "\n") + 1; lines != 5 {
		t.Errorf("got %d lines for five invalid options: %v", lines, err)
	}
	if strings.Contains(err.Error(), "sss") {
		t.Error("the error contains the secret")
	}
}

// TestOptions_Defaults: withDefaults sets the documented defaults, and only in
// fields that are zero.
func TestOptions_Defaults(t *testing.T) {
	got := Options{}.withDefaults()
	if got.Logger == nil {
		t.Error("no logger")
	}

	got.Logger = nil
	got.Test = nil
	want := Options{
		NodeID:          "n1",
		Advertise:       "alone.invalid:0",
		BootstrapExpect: 1,
		ClusterName:     "chat",
		Heartbeat:       time.Second,
		DiskTimeout:     10 * time.Second,
		MaxVoters:       5,
		Limits:          Limits{FailedLoginsPerMinute: 20, RegistrationsPerHour: 20, MessagesPerSecond: 50, MessageBytesPerSecond: 256 << 10, RoomsPerDay: 100},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	set := Options{
		NodeID:          "a",
		Advertise:       "a:1",
		BootstrapExpect: 3,
		ClusterName:     "x",
		Heartbeat:       2 * time.Second,
		DiskTimeout:     time.Minute,
		MaxVoters:       3,
		Limits:          Limits{FailedLoginsPerMinute: -1, RegistrationsPerHour: 5, MessagesPerSecond: 1, MessageBytesPerSecond: 2, RoomsPerDay: -1},
	}
	got = set.withDefaults()
	got.Logger = nil
	got.Test = nil
	if !reflect.DeepEqual(got, set) {
		t.Errorf("got %+v, want %+v", got, set)
	}
}

// TestNew_CopiesOptions: New does not modify the options of the caller, and
// later changes by the caller do not affect the node.
func TestNew_CopiesOptions(t *testing.T) {
	o := validOptions(filepath.Join(t.TempDir(), "data"))
	o.PeerTLS = &tls.Config{ServerName: "before"}
	o.Dial = func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }

	n, err := New(o)
	assert.NoError(t, err)
	defer func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}()
	if o.ClusterName != "" || o.Heartbeat != 0 || o.Logger != nil {
		t.Errorf("New has changed the caller's options: %+v", o)
	}

	copied := o.withDefaults() // what New keeps
	o.Seeds[1] = "evil:1"
	o.ClusterSecret[0] = 'x'
	o.PeerTLS.ServerName = "after"
	want := validOptions(o.DataDir)
	if !slices.Equal(copied.Seeds, want.Seeds) || !bytes.Equal(copied.ClusterSecret, want.ClusterSecret) || copied.PeerTLS.ServerName != "before" {
		t.Errorf("the node's options have changed: %+v", copied)
	}
}
