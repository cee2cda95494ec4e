# The parts of rpc/web/openapi.yaml that the schema does not contain.
openapiOptions:
  file:
    - file: raftchat/v1/account.proto
      option:
        info:
          title: chat
          version: v1
          description: |-
            These are the methods of raftchat.v1 that return one response. The live events of a user are at GET /events beside this
            file, as text/event-stream.

                curl -H 'Content-Type: application/json' -H "Authorization: Bearer $TOKEN" \
                  -d '{"target":{"user":"bob"},"text":"hello"}' http://localhost:8080/chat/raftchat.v1.MessageService/Send

            Users: Login returns the token for the header Authorization of other calls. If the application authenticates the
            users itself, for example with cookies, Register and Login fail with HOST_ACCOUNTS.

            Backends: HostService and AdminService of raftchat.admin.v1 accept a host key of the nodes as the token, and
            AdminService also the token of an operator. They exist only if the application has turned them on.

            Files: PUT or POST /files?name=NAME&room_id=ID stores the body as a file, and returns an Attachment. It needs
            Content-Length, and both parameters are optional. GET or HEAD /files/ID returns the file with the URI chat-file:ID,
            and supports Range and If-None-Match. BatchGetFileURLs returns URLs that need no header.

                curl -T photo.jpg -H "Authorization: Bearer $TOKEN" http://localhost:8080/chat/files/

            JSON: Numbers of 64 bits, such as seq, are strings. Fields that are 0, false or empty are omitted in responses. The
            comments use the names of the schema: operation_id is operationId in JSON.

            Metadata: Where a comment names metadata such as "chat-index", use an HTTP header.

            Errors: The response is an object such as this one, in which code is the gRPC status code, and reason is the reason
            that the comments of the methods list:

                {"code":"not_found","message":"no such user","details":[
                  {"type":"google.rpc.ErrorInfo","value":"...","debug":{"domain":"chat","reason":"NO_SUCH_USER"}}]}
        consumes: [application/json]
        produces: [application/json]
        securityDefinitions:
          security:
            token:
              type: TYPE_API_KEY
              in: IN_HEADER
              name: Authorization
              description: The word Bearer, a space, and the token of Login, a token of the application, or a host key.
        security:
          - securityRequirement:
              token: {}
        responses:
          default:
            description: An error with code, message and details.
            schema:
              jsonSchema:
                type: [OBJECT]
  method: # these methods need no token
    - method: raftchat.v1.AccountService.Register
      option: {security: [{}]}
    - method: raftchat.v1.AccountService.Login
      option: {security: [{}]}
    - method: raftchat.v1.ClusterService.GetStatus
      option: {security: [{}]}
