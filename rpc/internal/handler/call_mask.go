package handler

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
)

// parseMask returns the mask of a command, and the values that it selects. It
// returns 0 and all values if the request has no mask. field is the name of the
// mask in the request. The values of the command must have the same field numbers
// as those of the request.
func parseMask[M proto.Message](field string, m *fieldmaskpb.FieldMask, values M) (mask uint64, selected M, err error) {
	if m == nil {
		return 0, values, nil
	}
	if len(m.Paths) == 0 {
		return 0, values, grpcerr.Invalid(field, "is empty; name the fields to change, or omit it to replace all")
	}

	schema := values.ProtoReflect().Descriptor()
	for _, path := range m.Paths {
		f := schema.Fields().ByName(protoreflect.Name(path))
		if f == nil {
			return 0, values, grpcerr.Invalid(field, "has %.40q; name fields of %s", path, schema.Name())
		}
		mask |= 1 << f.Number()
	}

	// A retry may have other values in the fields that it does not change.
	var none M
	return mask, state.MergeFields(none, values, mask), nil
}
