// Package guide receives the pieces of Go from examples/README.md.
package guide

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat"
	"example.com/chat/examples/page"
	"example.com/chat/fsm/bucket"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
	"example.com/chat/rpc/web/ui"
)

// These names stand for the program of the reader.
var (
	ctx             context.Context
	err             error
	t               *testing.T
	options         chat.Options
	node            *chat.Node
	server          *grpc.Server
	listener        net.Listener
	alice, bob      *client.Client
	bot             *client.Client
	modelOutput     io.Reader
	message         client.Message
	file            *os.File
	secretFile      []byte
	authorities     *x509.CertPool
	cardNumber      *regexp.Regexp
	loadCertificate func() (*tls.Certificate, error)
	userOf          func(context.Context) (chat.Identity, error)
	findCustomer    func(id string) chat.Identity
	isCustomer      func(user string) bool
	mayRead         func(context.Context, []chat.Action) ([]bool, error)
	sendMail        func(user string, e chat.Event) error
	askModel        func(ctx context.Context, question string, w io.Writer) error
)
