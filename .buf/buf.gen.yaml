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
      - chat.fsm.v1.Entry
      - chat.fsm.v1.Account
      - chat.fsm.v1.Usage
      - chat.fsm.v1.Room
      - chat.fsm.v1.ActiveRooms
      - chat.fsm.v1.Rules
      - chat.fsm.v1.Member
      - chat.fsm.v1.NotificationSettings
      - chat.fsm.v1.Message
      - chat.fsm.v1.Attachment
      - chat.fsm.v1.Reaction
      - chat.fsm.v1.Operation
      - chat.fsm.v1.Imported
      - chat.fsm.v1.SinkEvents
      - chat.fsm.v1.SinkEvent
      - chat.fsm.v1.Effect
    opt:
      - module=example.com/chat
      - features=size+marshal+unmarshal+pool
      - pool=example.com/chat/fsm/fsmpb.Entry # adds ResetVT, which keeps the memory
      - pool=example.com/chat/fsm/fsmpb.Command
  # The description of the methods for HTTP clients. The streams of EventService are missing, because they are no plain JSON.
  - local: .bin/protoc-gen-openapiv2
    out: rpc/web
    strategy: all
    types:
      - chat.v1.AccountService
      - chat.v1.RoomService
      - chat.v1.MessageService
      - chat.v1.ClusterService
      - chat.v1.EventService.SendSignal
      - chat.v1.FileService.BatchGetFileURLs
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
