// Package peerpb contains the messages and the gRPC services that nodes use
// among themselves.
package peerpb

import "google.golang.org/protobuf/proto"

// MarshalVT is [proto.Marshal], for a server with the codec of vtprotobuf.
func (x *TunnelRequest) MarshalVT() ([]byte, error) { return proto.Marshal(x) }

// UnmarshalVT is [proto.Unmarshal], for a server with the codec of vtprotobuf.
func (x *TunnelRequest) UnmarshalVT(data []byte) error { return proto.Unmarshal(data, x) }

// MarshalVT is [proto.Marshal], for a server with the codec of vtprotobuf.
func (x *TunnelResponse) MarshalVT() ([]byte, error) { return proto.Marshal(x) }

// UnmarshalVT is [proto.Unmarshal], for a server with the codec of vtprotobuf.
func (x *TunnelResponse) UnmarshalVT(data []byte) error { return proto.Unmarshal(data, x) }
