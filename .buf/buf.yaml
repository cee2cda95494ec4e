# Used with --config; the paths are those of the repository.
version: v2
modules:
  - path: rpc/chatpb
  - path: internal/peer/peerpb
  - path: internal/state/fsmpb
lint:
  use:
    - STANDARD
breaking:
  use:
    - PACKAGE # also finds deleted methods, and changes of the generated Go API
  except:
    - FILE_SAME_GO_PACKAGE # the module can be renamed
