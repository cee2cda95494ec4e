package handler

import (
	"context"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// clusterService implements raftchat.v1.ClusterService.
type clusterService struct {
	chatpb.UnsafeClusterServiceServer
	*Service
}

var _ chatpb.ClusterServiceServer = clusterService{}

func (s clusterService) GetStatus(ctx context.Context, _ *chatpb.GetStatusRequest) (*chatpb.GetStatusResponse, error) {
	resp := s.options.Status()
	if resp.Role == chatpb.Role_ROLE_FAILED {
		// The original detail may contain file names; see publicError.
		resp.Detail = chaterr.ErrFault.Error()
	}
	if !s.isUserCall(ctx, chatpb.ClusterService_GetStatus_FullMethodName) {
		resp.Servers = nil
	}
	return resp, nil
}

func (s clusterService) GetSettings(context.Context, *chatpb.GetSettingsRequest) (*chatpb.GetSettingsResponse, error) {
	resp := &chatpb.GetSettingsResponse{
		UsersStartConversations: s.userReach() != reachOwnRooms,
		PublicRooms:             s.userReach() == reachEverybody,
		MaxTextBytes:            state.MaxText,
		MaxAttachments:          state.MaxAttachments,
		StoresFiles:             s.options.Bucket.Exists() == nil,
		HostAccounts:            s.options.Authenticator != nil,
	}
	return resp, s.withView(func(v *state.View) error {
		settings, err := v.Settings()
		resp.Settings = toSettings(settings)
		return err
	})
}

// toSettings returns the settings that everybody may read.
func toSettings(settings *state.Settings) *chatpb.Settings {
	return &chatpb.Settings{
		EditWindow:             toDuration(settings.GetEditWindowMs()),
		DeleteWindow:           toDuration(settings.GetDeleteWindowMs()),
		Retention:              toDuration(settings.GetRetentionMs()),
		GuestsAllowed:          settings.GetGuestsAllowed(),
		RegistrationClosed:     settings.GetRegistrationClosed(),
		LongerRetentionAllowed: settings.GetLongerRetentionAllowed(),
		QuotaBytes:             settings.GetQuotaBytes(),
		MaxFileBytes:           settings.GetMaxFileBytes(),
		FileQuotaBytes:         settings.GetFileQuotaBytes(),
		GuestFileQuotaBytes:    settings.GetGuestFileQuotaBytes(),
	}
}
