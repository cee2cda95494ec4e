package client

import "example.com/chat/rpc/chatpb"

// Profile has what a program needs to show the sender of a message, without a
// call of [Client.Accounts]. Its fields are those of [Account] with the same
// names.
type Profile struct {
	Name           string // identifies the user
	NameIsID       bool   // Name is an ID from the application; do not show it
	DisplayName    string // such as "Alice Smith", or empty
	AvatarURI      string // the address of a picture, or empty
	AvatarFromHost bool   // the application supplies AvatarURI
	Guest          bool   // the user has not registered
	Bot            bool   // the user is a program
}

func toProfile(p *chatpb.Profile) Profile {
	return Profile{
		Name:           p.GetName(),
		NameIsID:       p.GetNameIsId(),
		DisplayName:    p.GetDisplayName(),
		AvatarURI:      p.GetAvatarUri(),
		AvatarFromHost: p.GetAvatarFromHost(),
		Guest:          p.GetKind() == chatpb.AccountKind_ACCOUNT_KIND_GUEST,
		Bot:            p.GetKind() == chatpb.AccountKind_ACCOUNT_KIND_BOT,
	}
}
