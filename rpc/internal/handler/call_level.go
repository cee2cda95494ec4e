package handler

import (
	"context"

	"google.golang.org/grpc"

	"example.com/chat/rpc/adminpb"
)

// newRegistrar wraps r. The services that are registered on the result first
// require the lowest feature level, and then call authorize.
func (s *Service) newRegistrar(r grpc.ServiceRegistrar, authorize authorizeFunc) wrappingRegistrar {
	admit := func(ctx context.Context, method string, req any) (context.Context, error) {
		if err := s.requireMinLevel(ctx, method); err != nil {
			return nil, err
		}
		return authorize(ctx, method, req)
	}
	return wrappingRegistrar{registrar: r, service: s, authorize: admit}
}

// requireMinLevel fails with ErrNoLeader until the state has the lowest feature
// level that this version serves. No handler thus needs code for a lower level.
// The methods that explain such a wait work meanwhile.
func (s *Service) requireMinLevel(ctx context.Context, method string) error {
	if s.options.CheckMinLevel() == nil || reportsStatus(method) {
		return nil
	}

	// The cluster may have the level, and only this node lags.
	if err := s.waitLinearizableAnonymous(ctx); err != nil {
		return err
	}
	return s.options.CheckMinLevel()
}

func reportsStatus(method string) bool {
	return accessOf(method) == accessStatus ||
		method == adminpb.ClusterService_GetStatus_FullMethodName ||
		method == adminpb.ClusterService_Diagnose_FullMethodName
}
