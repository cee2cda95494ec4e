// Package snippets receives the pieces of Go from examples/docs.
package snippets

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/webhook"
)

// These names stand for the program of the reader.
var (
	ctx         context.Context
	err         error
	t           *testing.T
	options     chat.Options
	node        *chat.Node
	server      *grpc.Server
	site        *http.Server
	mux         *http.ServeMux
	listener    net.Listener
	stopping    chan struct{}
	tlsConfig   *tls.Config
	password    string
	hostKey     string
	secret      string
	c, bot      *client.Client
	modelOutput io.Reader
	message     client.Message
	cardNumber  *regexp.Regexp
	isCustomer  func(user string) bool
	cooldown    func(user, roomKey string) time.Duration
	sendMail    func(ctx context.Context, user string, e chat.Event) error
	mailed      interface {
		Has(ctx context.Context, cursor, user string) (bool, error)
		Add(ctx context.Context, cursor, user string) error
	}
)
