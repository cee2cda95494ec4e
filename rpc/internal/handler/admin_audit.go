package handler

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
)

// Each call with the rights of an operator has a line in the audit log, whether
// it reads or changes data, and whether or not it succeeds. Handlers do nothing
// for that. Both lists below name exceptions, so a new method is audited and a
// new field is hidden until somebody decides otherwise.

// unauditedMethods return no data of users, and are called very often.
var unauditedMethods = []string{
	adminpb.ClusterService_GetStatus_FullMethodName,
	adminpb.ClusterService_Diagnose_FullMethodName,
	adminpb.AdminService_GetSettings_FullMethodName,
	adminpb.AdminService_ListSinks_FullMethodName,
	adminpb.HostService_AppendPost_FullMethodName, // the Post has a line
}

// migrationMethods move data in bulk, so they have a line even if the application
// calls them in the process of the node.
var migrationMethods = []string{
	adminpb.HostService_ImportMessages_FullMethodName,
	adminpb.HostService_ExportRooms_FullMethodName,
	adminpb.HostService_ExportUsers_FullMethodName,
}

// auditedStrings are the string fields that say what a call is about. Other
// strings may be passwords or messages, which must stay out of the log.
var auditedStrings = []protoreflect.Name{
	"confirmed_users", "direct_users", "key", "label", "members", "name", "names", "operation_id", "pattern",
	"report_id", "room_id", "room_ids", "room_key", "room_name", "sender", "source_id", "user",
}

// These limits keep a line short.
const maxAuditedChars, maxAuditedElements = 256, 100

// audit writes a call to the audit log if an operator has made it. req is nil
// for a stream.
func (s *Service) audit(ctx context.Context, method string, req any, err error) {
	caller, ok := ctx.Value(adminCallerKey{}).(adminCaller)
	if !ok || slices.Contains(unauditedMethods, method) || isApplicationTraffic(ctx, method) {
		return
	}

	key := "account"
	if caller.isTrusted {
		key = "operator" // as in the lines for changes of the servers
	}
	text := []byte("{}")
	omitted := omissions{}
	if m, ok := req.(proto.Message); ok {
		if redacted, err := protojson.Marshal(omitted.redact(m.ProtoReflect(), "").Interface()); err == nil {
			text = redacted
		}
	}

	s.options.Logger.Named("audit").Info("an operator has called "+path.Base(method),
		zap.String(key, caller.name), zap.String("address", caller.address), zap.Time("started", caller.started),
		zap.Reflect("request", json.RawMessage(text)), omitted.toField(), zap.Error(err))
}

// isApplicationTraffic reports whether the application runs its own rooms, in
// the process of the node. No operator is involved in that.
func isApplicationTraffic(ctx context.Context, method string) bool {
	isHostService := strings.HasPrefix(method, "/"+adminpb.HostService_ServiceDesc.ServiceName+"/")
	return byApplication(ctx) && isHostService && !slices.Contains(migrationMethods, method)
}

// withOperator marks a call as one for which an account uses its rights as an
// operator.
func (s *Service) withOperator(ctx context.Context, name string) context.Context {
	c := adminCaller{name: name, address: s.loggedAddress(ctx), started: time.Now()}
	return context.WithValue(ctx, adminCallerKey{}, c)
}

// omissions counts the elements of lists and maps that a line omits, by the path
// of their field in the JSON of the request.
type omissions map[string]int

func (o omissions) toField() zap.Field {
	if len(o) == 0 {
		return zap.Skip()
	}
	return zap.Reflect("omitted", map[string]int(o))
}

// redact returns the parts of a request that may be in the log. prefix is the
// path of m.
func (o omissions) redact(m protoreflect.Message, prefix string) protoreflect.Message {
	out := m.New()
	for f, v := range m.Range {
		name := prefix + f.JSONName()
		isBytes := f.Kind() == protoreflect.BytesKind
		switch {
		case f.IsMap():
			o[name] = v.Map().Len()
		case f.IsList() && (f.Message() != nil || isBytes):
			o[name] = v.List().Len()
		case f.IsList():
			for i := range min(v.List().Len(), maxAuditedElements) {
				out.Mutable(f).List().Append(redactScalar(f, v.List().Get(i)))
			}
			if rest := v.List().Len() - maxAuditedElements; rest > 0 {
				o[name] = rest
			}
		case f.Message() != nil:
			out.Set(f, protoreflect.ValueOfMessage(o.redact(v.Message(), name+".")))
		case !isBytes:
			out.Set(f, redactScalar(f, v))
		}
	}
	return out
}

func redactScalar(f protoreflect.FieldDescriptor, v protoreflect.Value) protoreflect.Value {
	switch {
	case f.Kind() != protoreflect.StringKind:
		return v
	case slices.Contains(auditedStrings, f.Name()), f.Name() == "uri" && isFileURI(v.String()):
		return protoreflect.ValueOfString(fmt.Sprintf("%.*s", maxAuditedChars, v.String()))
	default:
		return protoreflect.ValueOfString("(hidden)")
	}
}

// isFileURI reports whether a URI names a stored file. Any other URI may be a
// signed URL.
func isFileURI(uri string) bool {
	id, ok := state.FileID(uri)
	return ok && state.ValidFileID(id)
}
