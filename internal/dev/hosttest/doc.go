// Package hosttest runs chat inside real frameworks, each with its usual
// middleware, and checks that both chat and the application's own routes work.
// It is a module of its own, so that applications do not depend on the
// frameworks. The tests need Node.js for the JavaScript client.
//
//	make test-hosts     # gin, echo, chi, Kratos, fx, go-grpc-middleware, codecs
//	make release-hosts  # also PocketBase, go-zero and Consul
//	make long-newest    # builds beside the newest Sentry, gRPC and others
package hosttest
