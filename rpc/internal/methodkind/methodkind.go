// Package methodkind reads what the schema declares about each method: whether
// it changes anything, and whether it can take long. See MethodKind in
// raftchat/v1/method.proto.
package methodkind

import (
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/rpc/chatpb"
)

// Kind is the declaration of a method. The zero value, which an unknown method
// has, counts as a short change.
type Kind chatpb.MethodKind

// Of returns the kind of a method by its full gRPC name, such as
// "/raftchat.v1.RoomService/GetRoom".
func Of(method string) Kind { return declarations().byMethod[method] }

// OfRequest returns the kind of the method that takes a request.
func OfRequest(req proto.Message) Kind { return declarations().byRequest[proto.MessageName(req)] }

// IsRead reports whether the method has no effect. The lack of an operation ID
// does not show that: Login has none, and ends a session.
func (k Kind) IsRead() bool {
	return k.is(chatpb.MethodKind_METHOD_KIND_READ) || k.is(chatpb.MethodKind_METHOD_KIND_LONG_READ)
}

// IsLong reports whether a call can take long in a healthy cluster.
func (k Kind) IsLong() bool {
	return k.is(chatpb.MethodKind_METHOD_KIND_LONG_READ) || k.is(chatpb.MethodKind_METHOD_KIND_LONG_CHANGE)
}

// IsSignal reports whether the method reaches other users, but stores nothing.
func (k Kind) IsSignal() bool { return k.is(chatpb.MethodKind_METHOD_KIND_SIGNAL) }

// IsStored reports whether a successful call may have gone through the log.
func (k Kind) IsStored() bool { return !k.IsRead() && !k.IsSignal() }

func (k Kind) is(other chatpb.MethodKind) bool { return k == Kind(other) }

type index struct {
	byMethod  map[string]Kind
	byRequest map[protoreflect.FullName]Kind
}

// declarations reads the schemas at the first call, because package adminpb may
// be initialized after this package.
var declarations = sync.OnceValue(func() index {
	x := index{byMethod: map[string]Kind{}, byRequest: map[protoreflect.FullName]Kind{}}
	for _, m := range linkedMethods() {
		kind := Kind(proto.GetExtension(m.Options(), chatpb.E_MethodKind).(chatpb.MethodKind))
		x.byMethod[fullName(m)] = kind
		x.byRequest[m.Input().FullName()] = kind
	}
	return x
})

// linkedMethods returns the methods of the public schemas that the program links.
func linkedMethods() (all []protoreflect.MethodDescriptor) {
	// The registry is locked during a range, and reading a file may need it.
	var files []protoreflect.FileDescriptor
	for _, name := range []protoreflect.FullName{"raftchat.v1", "raftchat.admin.v1"} {
		protoregistry.GlobalFiles.RangeFilesByPackage(name, func(f protoreflect.FileDescriptor) bool {
			files = append(files, f)
			return true
		})
	}

	for _, f := range files {
		for i := range f.Services().Len() {
			methods := f.Services().Get(i).Methods()
			for j := range methods.Len() {
				all = append(all, methods.Get(j))
			}
		}
	}
	return all
}

func fullName(m protoreflect.MethodDescriptor) string {
	return fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name())
}
