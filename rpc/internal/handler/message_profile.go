package handler

import (
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// maxMentionProfiles is the number of mentions in a message that get a profile.
const maxMentionProfiles = 8

// profileReader converts messages together with the profiles of their users.
// Otherwise each reader of a message would ask for these profiles.
//
// All receivers of an event share the result, so it must not depend on the
// caller. After an error of the view, profiles are missing, and the view has the
// error.
type profileReader struct {
	service *Service
	view    *state.View
	senders map[uint64]*chatpb.Profile // read so far, by account
}

func (s *Service) newProfileReader(v *state.View) *profileReader {
	return &profileReader{service: s, view: v, senders: map[uint64]*chatpb.Profile{}}
}

// toMessage is the function toMessage with profiles.
func (r *profileReader) toMessage(m state.Message) *chatpb.Message {
	out := toMessage(m)
	r.addProfiles(out, m.SenderID, m.MentionIDs)
	return out
}

// toRoom is the function toRoom with the profiles of the last message.
func (r *profileReader) toRoom(room state.Room) *chatpb.Room {
	out := toRoom(room)
	if last := room.LastMessage; last != nil {
		r.addProfiles(out.LastMessage, last.SenderID, last.MentionIDs)
	}
	return out
}

// addProfiles takes the IDs of accounts, because another account may have taken
// a name since an event.
func (r *profileReader) addProfiles(m *chatpb.Message, sender uint64, mentions []uint64) {
	if _, isKnown := r.senders[sender]; !isKnown {
		r.senders[sender] = r.read(sender)
	}
	m.SenderProfile = r.senders[sender]

	for _, account := range mentions[:min(len(mentions), maxMentionProfiles)] {
		if p := r.read(account); p != nil {
			p.AvatarUri = ""
			m.MentionProfiles = append(m.MentionProfiles, p)
		}
	}
}

// read returns nil if the account is deleted.
func (r *profileReader) read(account uint64) *chatpb.Profile {
	if account == 0 { // the sender of a system message
		return nil
	}

	a, exists, _ := r.view.Account(account) // the view keeps the error
	if !exists {
		return nil
	}

	return &chatpb.Profile{
		Name:           a.Name,
		DisplayName:    a.DisplayName,
		AvatarUri:      a.AvatarURI,
		Kind:           chatpb.AccountKind(a.Kind),
		NameIsId:       r.service.isID(a.Name),
		AvatarFromHost: a.AvatarFromHost,
	}
}
