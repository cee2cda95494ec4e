package handler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
)

// adminCaller is the caller of a method of raftchat.admin.v1.
type adminCaller struct {
	name, address string    // for the audit log
	started       time.Time // of the call; a restore to this time undoes the call

	// isTrusted is true for the application, and for callers with a host key or
	// the credentials of a node. These callers have no account.
	isTrusted  bool
	hasHostKey bool
}

// adminCallerKey is the context key of an adminCaller.
type adminCallerKey struct{}

func adminCallerFromContext(ctx context.Context) adminCaller {
	return ctx.Value(adminCallerKey{}).(adminCaller)
}

// RegisterAdmin registers raftchat.admin.v1.AdminService on r. The service
// accepts only operators and host keys. If there are host keys, RegisterAdmin
// also registers HostService, which accepts only them.
func (s *Service) RegisterAdmin(r grpc.ServiceRegistrar) {
	adminpb.RegisterAdminServiceServer(s.ForOperators(r), adminService{Service: s})
	if len(s.options.HostKeys) > 0 {
		w := s.newRegistrar(r, s.authorizeHostKey)
		w.admit = s.requireHostKey
		adminpb.RegisterHostServiceServer(w, hostService{Service: s})
	}
}

// ForOperators wraps r. The services that are registered on the result accept
// only host keys, and users whose accounts have the rights of an operator.
func (s *Service) ForOperators(r grpc.ServiceRegistrar) grpc.ServiceRegistrar {
	return s.newRegistrar(r, s.authorizeOperator)
}

// RegisterTrustedAdmin registers AdminService and HostService of
// raftchat.admin.v1 on r, without a check of the callers. Use it only for a
// server that authenticates its callers itself. identify returns the name and
// the address of a caller for the audit log.
func (s *Service) RegisterTrustedAdmin(r grpc.ServiceRegistrar, identify func(context.Context) (name, address string)) {
	authorize := func(ctx context.Context, _ string, _ any) (context.Context, error) {
		name, address := identify(ctx)
		c := adminCaller{name: name, address: address, started: time.Now(), isTrusted: true}
		return context.WithValue(ctx, adminCallerKey{}, c), s.waitLinearizable(ctx)
	}

	w := s.newRegistrar(r, authorize)
	adminpb.RegisterAdminServiceServer(w, adminService{Service: s})
	adminpb.RegisterHostServiceServer(w, hostService{Service: s})
}

var errNoOperator = fmt.Errorf("%w: only operators may do this; ask an operator for permission", chaterr.ErrNotAllowed)

// authorizeOperator is like authenticateCall, but accepts only operators. For a
// change, the state checks the caller again when it applies the command.
//
// A node that lags behind could show data to a former operator, so the call
// waits for the newest state. The methods that show the status of the cluster
// do not wait, because operators need these methods most when there is no
// leader. But after a crash, only a host key and the credentials of the nodes
// work without one.
func (s *Service) authorizeOperator(ctx context.Context, method string, _ any) (context.Context, error) {
	if s.hostKeyOf(ctx) != 0 {
		return s.authorizeHostKey(ctx, method, nil)
	}

	ctx, err := s.authenticateCall(ctx, method)
	if err == nil && accessOf(method) != accessRead {
		err = s.waitLinearizable(ctx)
	}
	if err != nil {
		return nil, err
	}

	caller := callerFromContext(ctx)
	if err := s.checkSession(ctx, caller); err != nil { // it may have ended in the newer state
		return nil, err
	}
	a, err := s.accountByID(caller.Account)
	if err == nil && !a.Operator {
		err = errNoOperator
		s.logSecurity(ctx, noOperator, a.Name, zap.String("method", method))
	}
	return s.withOperator(ctx, a.Name), err
}

// maxOperatorLoginAge is how long after its login an operator's account may
// make changes. A stolen token thus cannot take over other accounts for weeks.
const maxOperatorLoginAge = time.Hour

// requireRecentLogin returns ErrLoginTooOld if a command is a change by an
// operator whose login is too old. A retry still gets its first result.
func (s *Service) requireRecentLogin(ctx context.Context, c *state.Command) error {
	caller, isAdminCall := ctx.Value(adminCallerKey{}).(adminCaller)
	if !isAdminCall || caller.isTrusted {
		return nil
	}

	err := s.withView(func(v *state.View) error {
		isRetry, _ := v.HasOperation(c.Account, c.OperationId) // LoginAge returns the error
		age, err := v.LoginAge(callerFromContext(ctx), s.nowMS())
		if err == nil && age > maxOperatorLoginAge && !isRetry {
			err = chaterr.ErrLoginTooOld
		}
		return err
	})
	if errors.Is(err, chaterr.ErrLoginTooOld) {
		s.logSecurity(ctx, oldOperatorLogin, caller.name)
	}
	return err
}
