// Package chatpb contains the messages and the gRPC services of raftchat.v1,
// the API for users. Hooks and interceptors see these messages. To call the
// services from Go, use package rpc/client, which adds failover and retries.
package chatpb

import "google.golang.org/protobuf/proto"

// The response of each stream needs both methods; see grpccodec.Adapt.

// MarshalVT is [proto.Marshal], for a server with the codec of vtprotobuf.
func (x *SubscribeResponse) MarshalVT() ([]byte, error) { return proto.Marshal(x) }

// UnmarshalVT is [proto.Unmarshal], for a server with the codec of vtprotobuf.
func (x *SubscribeResponse) UnmarshalVT(data []byte) error { return proto.Unmarshal(data, x) }

// MarshalVT is [proto.Marshal], for a server with the codec of vtprotobuf.
func (x *ConnectResponse) MarshalVT() ([]byte, error) { return proto.Marshal(x) }

// UnmarshalVT is [proto.Unmarshal], for a server with the codec of vtprotobuf.
func (x *ConnectResponse) UnmarshalVT(data []byte) error { return proto.Unmarshal(data, x) }

// MarshalVT is [proto.Marshal], for a server with the codec of vtprotobuf.
func (x *UploadFileResponse) MarshalVT() ([]byte, error) { return proto.Marshal(x) }

// UnmarshalVT is [proto.Unmarshal], for a server with the codec of vtprotobuf.
func (x *UploadFileResponse) UnmarshalVT(data []byte) error { return proto.Unmarshal(data, x) }

// MarshalVT is [proto.Marshal], for a server with the codec of vtprotobuf.
func (x *DownloadFileResponse) MarshalVT() ([]byte, error) { return proto.Marshal(x) }

// UnmarshalVT is [proto.Unmarshal], for a server with the codec of vtprotobuf.
func (x *DownloadFileResponse) UnmarshalVT(data []byte) error { return proto.Unmarshal(data, x) }
