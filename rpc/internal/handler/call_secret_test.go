package handler

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/rpc/chatpb"
)

// TestSecrets_AreMarked fails for a new field whose name suggests a secret,
// until the field has the option debug_redact or is listed as harmless.
func TestSecrets_AreMarked(t *testing.T) {
	suspicious := regexp.MustCompile(`pass|token|secret|credential|cookie|key|code|url|link|signature|invitation|otp|jwt|auth`)
	harmless := regexp.MustCompile(`\.((next_)?page_token|room_key|Finding\.code|Any\.type_url|\w*(Room|React)\w*\.keys?)$`)

	visited := map[protoreflect.FullName]bool{}
	var check func(protoreflect.MessageDescriptor)
	check = func(d protoreflect.MessageDescriptor) {
		if d == nil || visited[d.FullName()] {
			return
		}
		visited[d.FullName()] = true

		for i := range d.Fields().Len() {
			f := d.Fields().Get(i)
			isText := f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind || f.IsMap()
			looksSecret := suspicious.MatchString(string(f.Name())) && !harmless.MatchString(string(f.FullName()))
			if isText && !d.IsMapEntry() && looksSecret && !isSecret(f) {
				t.Errorf("%s needs [debug_redact = true], unless it is harmless in a log", f.FullName())
			}
			if f.IsMap() && !isSecret(f) && len(secretFields(f.Message())) > 0 {
				t.Errorf("the values of %s have a secret: mark the whole map", f.FullName())
			}
			check(f.Message())
		}
	}

	for _, schema := range []protoreflect.FullName{"raftchat.v1", "raftchat.admin.v1"} {
		protoregistry.GlobalFiles.RangeFilesByPackage(schema, func(file protoreflect.FileDescriptor) bool {
			for i := range file.Services().Len() {
				methods := file.Services().Get(i).Methods()
				for j := range methods.Len() {
					m := methods.Get(j)
					check(m.Input())
					check(m.Output())
					isStream := m.IsStreamingClient() || m.IsStreamingServer()
					if isStream && len(secretFields(m.Input()))+len(secretFields(m.Output())) > 0 {
						t.Errorf("%s has a secret, which a stream cannot hide from interceptors", m.FullName())
					}
				}
			}
			return true
		})
	}

	if !visited["raftchat.v1.FileURL"] || !visited["raftchat.admin.v1.CreateTokenResponse"] {
		t.Error("the test has missed a schema")
	}
}

// TestInterceptWithoutSecrets passes each message as a request and as a
// response through an interceptor that changes it.
func TestInterceptWithoutSecrets(t *testing.T) {
	urls := func(names ...string) proto.Message {
		r := &chatpb.BatchGetFileURLsResponse{}
		for _, name := range names {
			r.Urls = append(r.Urls, &chatpb.FileURL{Uri: name, Url: "hidden" + strings.ToLower(name)})
		}
		return r
	}

	for name, c := range map[string]struct {
		in, want proto.Message
		change   func(any)
	}{
		"unchanged": {urls("a", "b"), urls("a", "b"), func(any) {}},
		"changed": {
			&chatpb.LoginRequest{Name: "a", Password: "hidden"}, &chatpb.LoginRequest{Name: "b", Password: "hidden"},
			func(m any) { m.(*chatpb.LoginRequest).Name = "b" },
		},
		"own secret": {
			&chatpb.LoginResponse{Token: "hidden"}, &chatpb.LoginResponse{Token: "own"},
			func(m any) { m.(*chatpb.LoginResponse).Token = "own" },
		},
		"empty but present": {
			&chatpb.UpdateSessionRequest{PushToken: new("")}, &chatpb.UpdateSessionRequest{PushToken: new(""), Label: new("a")},
			func(m any) { m.(*chatpb.UpdateSessionRequest).Label = new("a") },
		},
		"changed element": {urls("a", "b"), urls("a", "B"), func(m any) { m.(*chatpb.BatchGetFileURLsResponse).Urls[1].Uri = "B" }},
		"filtered list": {urls("a", "b"), urls("b"), func(m any) {
			r := m.(*chatpb.BatchGetFileURLsResponse)
			r.Urls = r.Urls[1:]
		}},
	} {
		var seen []any
		intercept := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			clone := proto.Clone(req.(proto.Message))
			c.change(clone)
			resp, err := handle(ctx, clone)
			c.change(resp)
			seen = []any{req, clone, resp}
			return resp, err
		}

		resp, err := interceptWithoutSecrets(t.Context(), intercept, c.in, nil, func(_ context.Context, req any) (any, error) {
			if !proto.Equal(req.(proto.Message), c.want) {
				t.Errorf("%s: the handler got %v, want %v", name, req, c.want)
			}
			return c.in, nil
		})

		if err != nil || !proto.Equal(resp.(proto.Message), c.want) || (name == "unchanged" && resp != any(c.in)) {
			t.Errorf("%s: the client got %v, %v, want %v", name, resp, err, c.want)
		}
		if strings.Contains(fmt.Sprint(seen...), "hidden") {
			t.Errorf("%s: the interceptor has %v", name, seen)
		}
	}
}
