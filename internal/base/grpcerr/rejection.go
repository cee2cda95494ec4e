package grpcerr

import (
	"errors"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"example.com/chat/internal/base/chaterr"
)

// applicationDomain is the domain of the google.rpc.ErrorInfo in a rejection
// from [NewRejection]. Clients decide only by the reasons of [Domain], so the
// application's reason cannot pose as one of them.
const applicationDomain = "application"

// gRPC sends a status in trailers, which many clients limit to 8 KiB. The text
// is there twice, with percent-encoding and in base64 beside the details.
const (
	maxTextBytes   = 1024
	maxDetailBytes = 2048
)

// Details are what the application adds to a rejection; see client.ErrorDetails.
type Details struct {
	Reason     string
	Metadata   map[string]string
	RetryDelay time.Duration
}

// NewRejection returns a [chaterr.HookError] whose status contains d.
func NewRejection(text string, d Details) error {
	f := Failure{Message: text, RetryDelay: d.RetryDelay}
	if d.Reason != "" || len(d.Metadata) > 0 {
		info := &errdetails.ErrorInfo{Domain: applicationDomain, Reason: toUTF8(d.Reason), Metadata: map[string]string{}}
		for key, value := range d.Metadata {
			info.Metadata[toUTF8(key)] = toUTF8(value)
		}

		detail, _ := anypb.New(info) // fails only for invalid UTF-8
		f.Details = []*anypb.Any{detail}
	}
	return newHookError(f, nil)
}

// LimitRejection returns the error that the caller receives for the rejection
// of a hook, which is a [chaterr.HookError] or a status. The result fits into
// the response of each transport: a long text is cut, and isComplete is false if
// a detail was omitted.
func LimitRejection(rejection error) (isComplete bool, _ error) {
	hookErr, isHookError := errors.AsType[*chaterr.HookError](rejection)
	if !isHookError {
		s := status.Convert(rejection)
		f := Failure{Code: s.Code(), Reason: HostRejected, Message: cutText(s.Message()), RetryDelay: RetryDelay(rejection)}
		f.Details, isComplete = ApplicationDetails(rejection)
		return isComplete, f.status()
	}

	text := hookErr.Err.Error()
	f := Failure{Message: cutText(text)}
	isComplete = true
	if detailed, ok := errors.AsType[*detailedError](hookErr); ok {
		f.RetryDelay = detailed.failure.RetryDelay
		f.Details, isComplete = ApplicationDetails(detailed)
	}
	if isComplete && f.Message == text {
		return true, hookErr
	}
	return isComplete, newHookError(f, hookErr.Err)
}

// ApplicationDetails returns the details that the application has put into a
// status error, as far as they fit into maxDetailBytes. These are all but the
// ErrorInfo of [Domain] and the RetryInfo, for which a [Failure] has fields.
func ApplicationDetails(err error) (details []*anypb.Any, isComplete bool) {
	isComplete = true
	room := maxDetailBytes
	for _, d := range status.Convert(err).Proto().GetDetails() {
		var info errdetails.ErrorInfo
		isOurs := d.UnmarshalTo(&info) == nil && info.Domain == Domain
		switch size := proto.Size(d); {
		case isOurs, d.MessageIs(&errdetails.RetryInfo{}):
		case size > room:
			isComplete = false
		default:
			room -= size
			details = append(details, d)
		}
	}
	return details, isComplete
}

// DetailsOf returns the first ErrorInfo of the application in a status error,
// and the delay of that status.
func DetailsOf(err error) Details {
	details := Details{RetryDelay: RetryDelay(err)}
	for _, d := range status.Convert(err).Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.Domain != Domain {
			details.Reason = info.Reason
			details.Metadata = info.Metadata
			break
		}
	}
	return details
}

// newHookError returns a rejection with the text, the details and the delay of
// f. cause may be nil.
func newHookError(f Failure, cause error) error {
	f.Code = codes.PermissionDenied
	f.Reason = notAllowed
	return &chaterr.HookError{Err: &detailedError{failure: f, cause: cause}}
}

// detailedError is the text of a rejection together with its details. They are
// in a status, so [ToStatus] keeps them like those from another node.
type detailedError struct {
	failure Failure
	cause   error
}

func (e *detailedError) Error() string              { return e.failure.Message }
func (e *detailedError) Unwrap() error              { return e.cause }
func (e *detailedError) GRPCStatus() *status.Status { return status.Convert(e.failure.status()) }

func cutText(text string) string {
	const ellipsis = "…"
	text = toUTF8(text)
	if len(text) <= maxTextBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxTextBytes-len(ellipsis)], "") + ellipsis
}

func toUTF8(s string) string { return strings.ToValidUTF8(s, "\ufffd") }
