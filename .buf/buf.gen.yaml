version: v2
plugins:
  - local: .bin/protoc-gen-go
    out: .
    opt: module=example.com/chat
  - local: .bin/protoc-gen-go-grpc
    out: .
    opt: module=example.com/chat
  # Code without reflection for the log entry and for the records that a message reads or writes. It does
  # not check that strings are UTF-8, so payloads of commands must not be in this list.
  - local: .bin/protoc-gen-go-vtproto
    out: .
    types:
      - raftchat.fsm.v1.Entry
      - raftchat.fsm.v1.Account
      - raftchat.fsm.v1.Usage
      - raftchat.fsm.v1.Room
      - raftchat.fsm.v1.ActiveRooms
      - raftchat.fsm.v1.Rules
      - raftchat.fsm.v1.Member
      - raftchat.fsm.v1.NotificationSettings
      - raftchat.fsm.v1.Message
      - raftchat.fsm.v1.Attachment
      - raftchat.fsm.v1.Reaction
      - raftchat.fsm.v1.Operation
      - raftchat.fsm.v1.Imported
      - raftchat.fsm.v1.SinkEvents
      - raftchat.fsm.v1.SinkEvent
      - raftchat.fsm.v1.Effect
    opt:
      - module=example.com/chat
      - features=size+marshal+unmarshal+pool
      - pool=example.com/chat/internal/state/fsmpb.Entry # adds ResetVT, which keeps the memory
      - pool=example.com/chat/internal/state/fsmpb.Command
  # The description of the methods for HTTP clients. The streams of EventService are missing, because they are not plain JSON.
  - local: .bin/protoc-gen-openapiv2
    out: rpc/web
    strategy: all
    types:
      - raftchat.v1.AccountService
      - raftchat.v1.RoomService
      - raftchat.v1.MessageService
      - raftchat.v1.ClusterService
      - raftchat.v1.EventService.SendSignal
      - raftchat.v1.FileService.BatchGetFileURLs
      - raftchat.admin.v1.HostService
      - raftchat.admin.v1.AdminService
    opt:
      - generate_unbound_methods=true
      - allow_merge=true
      - merge_file_name=openapi
      - output_format=yaml
      - openapi_configuration=.buf/openapi.yaml
      - openapi_naming_strategy=simple
      - omit_array_item_type_when_ref_sibling=true
      - disable_default_errors=true
      - preserve_rpc_order=true
