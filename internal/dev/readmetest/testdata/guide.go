// Package guide receives the pieces of Go from examples/README.md.
package guide

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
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
	stopping        chan struct{}
	tlsConfig       *tls.Config
	password        string
	sentAt          time.Time
	bot             *client.Client
	modelOutput     io.Reader
	message         client.Message
	authorities     *x509.CertPool
	cardNumber      *regexp.Regexp
	loadCertificate func() (*tls.Certificate, error)
	userOf          func(context.Context) (chat.Identity, error)
	isCustomer      func(user string) bool
	mayRead         func(context.Context, []chat.Action) ([]bool, error)
	sendMail        func(user string, e chat.Event) error
)
