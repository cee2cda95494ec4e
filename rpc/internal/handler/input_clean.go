package handler

import (
	"context"
	"slices"
	"strings"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/text"
)

// cleanCall prepares the request of a call for the hooks and the handlers. Each
// transport calls it first.
//
// Readers take a link preview for the word of the application, so cleanCall
// drops the previews of all other callers. BeforeCommit runs later, and can add
// previews. It is not an error to send a preview, because an edit may repeat
// the attachments of its message.
func cleanCall(ctx context.Context, req any) {
	cleanRequest(req) // which can turn another media type into that of a preview

	var attachments *[]*chatpb.Attachment
	switch r := req.(type) {
	case *chatpb.SendRequest:
		if r == nil { // see newSendPayload
			return
		}
		attachments = &r.Attachments
	case *chatpb.UpdateMessageRequest:
		attachments = &r.Attachments
	default:
		return
	}

	// A list that is too long was not cleaned, so it must remain too long.
	if n := len(*attachments); n > 0 && n <= state.MaxAttachments && !isPrivileged(ctx) {
		*attachments = slices.DeleteFunc(*attachments, looksLikePreview)
	}
}

// looksLikePreview reports whether a client could show an attachment as a link
// preview. Parsers of media types ignore case, spaces and parameters.
func looksLikePreview(a *chatpb.Attachment) bool {
	mediaType, _, _ := strings.Cut(a.GetMediaType(), ";")
	_, isStored := state.FileID(a.GetUri())
	return !isStored && strings.EqualFold(strings.TrimSpace(mediaType), state.LinkPreviewType)
}

// cleanRequest cleans the labels, texts and reactions of a request in place.
// Every field that a user writes for other users to read belongs here.
//
// A filter of the application could be evaded with characters that are removed
// after its check. So a request is cleaned before the application or a handler
// sees it. The result depends only on the request, and a retry thus leads to
// the same command.
func cleanRequest(req any) {
	switch r := req.(type) {
	case *chatpb.SendRequest:
		if r == nil { // see newSendPayload
			return
		}
		if r.Stream { // see checkStreamedText
			cleanAttachments(r.Attachments)
		} else {
			cleanContent(&r.Text, r.Attachments)
		}
		cleanChoices(r.Choices)
	case *chatpb.AppendMessageRequest:
		cleanChoices(r.GetChoices())
	case *chatpb.UpdateMessageRequest:
		cleanContent(&r.Text, r.Attachments)
	case *chatpb.ReactRequest:
		if len(r.Key) <= maxInputBytes {
			r.Key = text.CleanReaction(r.Key)
		}
	case *chatpb.ReportMessageRequest:
		r.Reason = text.CleanText(r.Reason)
	case *chatpb.RestrictRequest:
		r.Reason = text.CleanText(r.Reason)
	case *adminpb.RestrictRequest:
		r.Reason = text.CleanText(r.Reason)
	case *chatpb.CreateRoomRequest:
		cleanLabels(&r.DisplayName, &r.Topic)
	case *chatpb.UpdateRoomRequest:
		cleanLabels(r.DisplayName, r.Topic)
	case *chatpb.CreateGuestRequest:
		cleanLabels(&r.DisplayName)
	case *chatpb.UpdateAccountRequest:
		cleanLabels(r.DisplayName)
	case *chatpb.UpdateSessionRequest:
		cleanLabels(r.Label)
	case *adminpb.EnsureRoomRequest:
		cleanLabels(r.DisplayName, r.Topic)
	case *adminpb.ImportMessagesRequest: // the handler cleans the messages, because it reports each change
		cleanLabels(&r.DisplayName, &r.Topic)
	case *adminpb.PostRequest:
		cleanRequest(r.Message)
	case *adminpb.AppendPostRequest:
		cleanRequest(r.Append)
	case *adminpb.UpdatePostRequest:
		if r.Update != nil {
			cleanRequest(r.Update)
		}
	case *adminpb.CreateTokenRequest:
		cleanLabels(&r.Label)
	case *adminpb.ResolveReportRequest:
		r.Resolution = text.CleanText(r.Resolution)
	}
}

// cleanContent cleans the text and the attachments of a message.
func cleanContent(body *string, attachments []*chatpb.Attachment) {
	*body = text.CleanText(*body)
	cleanAttachments(attachments)
}

func cleanChoices(choices []string) {
	for i := range min(len(choices), state.MaxChoices) { // the handler rejects more
		cleanLabels(&choices[i])
	}
}

func cleanAttachments(attachments []*chatpb.Attachment) {
	if len(attachments) > state.MaxAttachments {
		return // the handler rejects the message
	}
	for _, a := range attachments {
		if a != nil {
			cleanLabels(&a.Name, &a.MediaType)
		}
	}
}

// maxRawLabelBytes limits the work of cleaning a label. A longer label stays as
// it is, and its handler rejects it for its size.
const maxRawLabelBytes = 2 * state.MaxTopic

// cleanLabels cleans fields of one line. It skips nil, which is an optional
// field that is not set.
func cleanLabels(labels ...*string) {
	for _, label := range labels {
		if label != nil && len(*label) <= maxRawLabelBytes {
			*label = text.CleanLabel(*label)
		}
	}
}
