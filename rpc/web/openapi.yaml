swagger: "2.0"
info:
  title: chat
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
  version: v1
tags:
  - name: AccountService
    description: |-
      AccountService manages accounts and sessions.

      The rest of this comment applies to all services of raftchat.v1. Clients can
      send each call to any node. The application is the program that embeds the
      nodes.

      First steps: A new client knows only the addresses in its configuration, so
      it should have the addresses of several nodes. After Login, GetStatus returns
      all servers to a gRPC client.

      A client that lists first and subscribes afterwards would miss the changes in
      between. So the client calls EventService.Subscribe, waits for the first
      frame, and only then lists its rooms and messages, on the same node or with
      "chat-consistency: linearizable". It can then get a message twice, in a list
      and as an event, and recognizes the duplicate by room_id and seq.

      Users: Most methods are for users. A user is a caller who sends the token
      from Login in the metadata "authorization: Bearer TOKEN", or a caller whom
      the application authenticates by its own means.

      A session ends 90 days after its login, or after 30 to 31 days without a call
      or an open stream, unless it belongs to a guest or a bot. It also ends
      through Logout, DeleteAccount or ChangePassword, when a Login replaces it,
      when an operator ends it, and when the account has 32 newer sessions.

      If the application authenticates with cookies, a login in one tab of a
      browser changes the caller of all other tabs. To notice that, a client sends
      the percent-encoded name of the user that it expects in the optional metadata
      "chat-user". A call as another user then fails with UNAUTHENTICATED.

      Changes: A method that changes data returns after a quorum has the change on
      disk and the responding node has applied it. Give each call a deadline,
      because a node that hangs never responds.

      Retries: "Retry: safe" means that the request has an operation_id, which is
      an idempotency key. After any error, the client can retry the call with the
      same ID on any node for 24 hours. The change takes effect only once, and a
      retry after a success returns the same result, with rooms and messages in
      their current state. If the call has ended the session of the caller, a retry
      fails with UNAUTHENTICATED, except for ChangePassword. Calls that only read
      are idempotent; the option method_kind of each method tells which these are.

      Visibility: The caller may be unable to see the result of its own change, for
      example because of a ban or a block. The room in the response then has only
      its ID, and the message in the response is not set. The application can also
      hide rooms and accounts from lists and streams (Options.Authorizer in Go), so
      a page can be short or empty although more pages follow.

      Fields: Some fields mean the same everywhere, and usually have no comment.
      room_id is a Room.id, which can also be that of a thread, and seq is a
      Message.seq. RegisterRequest describes operation_id, and ListAccountsRequest
      and its response describe page_size, page_token and next_page_token.

      Strings: Users paste characters that they cannot see, so the cluster cleans
      what they write before it checks the size.

        - Texts are messages, and the reasons and resolutions of reports. The line
          ends of all systems become line feeds. Escape sequences of terminals, and
          control characters other than line feed and tab, are removed.
        - Labels are display names, topics, choices, the labels of sessions, and
          the names and media types of attachments. They are cleaned like texts,
          and become one line without spaces at its ends. Controls of the
          direction, and invisible characters that neither a script nor an emoji
          needs, are removed. A label without a visible character is empty.

      URIs and custom data are stored unchanged, and a text can override the
      direction. Clients must escape all strings for display.

      Rate limits: By default, an account can send a burst of 250 messages and then
      50 per second, with at most 256 KiB per second. Other changes that users see
      count as messages. An account can create 100 rooms per day, including direct
      rooms. A bot has the rate limits of messages in each room, and 40 times these
      rate limits in all rooms together. The application can set other rate limits.

      Consistency: By default, a call reads the state of the responding node, which
      may lag behind the leader. Metadata selects the state that a call reads:

        - "chat-index: N" makes a call linearizable if the node lacks log entry N.
          To see its own changes on all nodes, a client sends the largest
          "chat-index" that it has received in a response header. The index is in
          the trailer if an interceptor has sent the header early.
        - "chat-consistency: linearizable" makes the call see everything that any
          node has acknowledged before.
        - "chat-consistency: local" makes the node ignore "chat-index".

      If the node has to wait for more than ten seconds, the call fails with
      NO_LEADER.

      The response to a read has the header "chat-cursor", except on a socket. It
      includes all events up to that cursor. So a client can make several reads at
      the same time, and misses no change if it subscribes at the oldest cursor.

      Restores: A restore starts a new cluster, in which new messages can get the
      sequence numbers of lost ones. A call whose operation ID is from before the
      start of that cluster does not reach such a message, and fails with
      NO_SUCH_MESSAGE. To protect later calls too, a client sends the ID of the
      cluster from which it has the numbers in the optional metadata "chat-cluster".
      The ID is a cursor without its last two parts. In another cluster, a unary
      call then has no effect, and fails with OTHER_CLUSTER (FAILED_PRECONDITION).
      The metadata of its ErrorInfo has the ID of that cluster as "cluster".

      Errors: The status of a failed call has a google.rpc.ErrorInfo with the
      domain "chat" and a reason. Over gRPC, the ErrorInfo is in the details of the
      google.rpc.Status in the trailer "grpc-status-details-bin". In JSON, it is in
      "details", whose field "debug" has the decoded form.

      Decide by the reason, because several reasons share a status code. Each
      method lists its own reasons, with the code in parentheses. Others, such as
      INVALID, NOT_ALLOWED and NO_LEADER, are possible for all methods. See
      examples/docs/reference/errors.md for what each reason means, and whether to
      retry.

      An error without such an ErrorInfo comes from gRPC or a proxy, or is a
      temporary error of the application. Its code says nothing about what the
      cluster did: the change may have been made. Retry with the same operation ID,
      and resume a stream. If UNAUTHENTICATED or PERMISSION_DENIED persists, the
      caller needs other credentials. RESOURCE_EXHAUSTED can mean that the request
      is larger than the node accepts, which is 1 MiB with the recommended server
      options.

      Connections: Behind a TCP load balancer, all nodes have one address. "Another
      node" then means a new connection. Open a new connection if a call gets no
      response, or if calls have failed for a second.
  - name: MessageService
    description: |-
      MessageService sends and reads messages. AccountService documents the rules
      for all methods.
  - name: RoomService
    description: |-
      RoomService manages rooms and their members. AccountService documents the
      rules for all methods.

      A room that the caller may not see, such as the direct room of other users,
      does not exist for the caller: the reason is NO_SUCH_ROOM.
  - name: ClusterService
    description: ClusterService reports the state of the cluster.
  - name: AdminService
    description: |-
      AdminService manages the accounts, rooms, reports and settings of a cluster.
      The comment of raftchat.v1.AccountService describes sessions, retries and
      errors. Lists have pages as in raftchat.v1.

      Callers: users whose accounts are operators. Other users get NOT_ALLOWED
      (PERMISSION_DENIED). The application and programs with the credentials of the
      nodes may call all methods without an account, so they can create the first
      operator.

      A person can make changes only within an hour after the login. Later changes
      fail with LOGIN_TOO_OLD (UNAUTHENTICATED), while lists still work; log in
      again. This does not apply to bots, or to users whom the application
      authenticates.

      Consistency: A user who has lost the rights of an operator must not read
      anything on a node that lags behind. So all methods see everything that was
      acknowledged before, and need a leader for that.

      Privacy: No method returns messages, except for the copies in reports. But an
      operator can read a room after joining it with SetRole, and can act as a user
      after setting a password with UpdateAccount. Neither stays secret: the
      members see the new member, the sessions of the user end, the sinks of the
      application receive an event, and the node writes each change to its audit
      log. That log also has each call that reads the data of users.

      Passwords and tokens that an operator has created stay valid after the
      operator has lost the rights. The audit log names the accounts concerned.
  - name: HostService
    description: |-
      HostService lets the application run conversations of its own, such as one
      for each order. The comment of raftchat.v1.AccountService describes retries
      and errors.

      Callers: the application, also from another process with a host key as the
      bearer token, and programs with the credentials of the nodes. These methods
      read messages and send in the name of users, who cannot notice that. So they
      are not for the accounts of operators. The audit log records imports and
      exports, and all calls from other processes except AppendPost.

      Reasons: UNAUTHENTICATED without a host key, and TLS_REQUIRED wherever a
      password would get it. A node without host keys does not have this service on
      its servers for users.

      Consistency: All methods see everything that was acknowledged before, and
      need a leader for that.

      Users: If the application authenticates the users itself, a user whom
      EnsureRoom or Post names gets an account, unless the application says that it
      has no such user, or has deleted the account.
  - name: EventService
    description: |-
      EventService has the long-lived streams of a client: one for events, and one
      for messages to send. It also sends signals. AccountService documents the
      rules for all methods.

      If a stream ends with DRAINING or NODE_REMOVED, the client may be unable to
      ask this node for the others. So the trailer metadata "chat-servers" has the
      addresses of the servers of the cluster, as far as the node knows them.
      Continue on one of these servers. As with ClusterService.GetStatus, guests and
      callers over HTTP do not get the addresses.

      An interceptor of the application can drop the details of an error. So the
      trailer "chat-reason-bin" of each failed gRPC stream repeats its code and its
      details as a google.rpc.Status. Use it only if the code is the same.
  - name: FileService
    description: |-
      FileService stores the files of attachments and avatars in the bucket of the
      cluster. AccountService documents the rules for all methods.

      A stored file has the URI "chat-file:ID". A client uploads the file, and then
      puts this URI into Attachment.uri, Attachment.thumbnail_uri or an avatar_uri.
      A file that nothing refers to expires a day after its upload.

      Use: Only the uploader can use a file, and only once: in one message, or as
      one avatar. A second use fails with INVALID, so upload the file again.
      Retries and edits keep the files of their message. An avatar must be a PNG,
      JPEG, GIF or WebP image of at most 5 MiB and 1,024 by 1,024 pixels. When the
      application posts or imports a message, the uploader must be its sender.

      Access: A user may download a file if the user may read the message, has sent
      it, or may see the avatar. Before its use, only the uploader may. The access
      ends on all nodes as soon as the message is deleted, has expired, or is
      edited so that it no longer has the file, and as soon as its sender is
      erased. A download that is running then ends within ten seconds. Operators
      can download the files of a report for as long as the report has them.

      HTTP: Browsers and curl cannot send streams, so the HTTP handler has further
      routes. They have the rules of UploadFile and DownloadFile, and errors have
      the same JSON form as those of the other methods.

      	POST or PUT /files?name=NAME&room_id=ID
      	POST or PUT /files/NAME?room_id=ID

      The body is the content of the file, and not a form. Content-Length is
      required, and Content-Type is the media type. The parameters are optional.
      The response is the Attachment as JSON. With "Expect: 100-continue", a
      rejection arrives before the body is sent. A page of another origin needs PUT
      or the header Authorization.

      	GET or HEAD /files/ID

      ID is the URI without "chat-file:". The caller is authenticated as for every
      method, or by the query of a URL from BatchGetFileURLs. The route supports
      If-None-Match, If-Range, and a Range with one range. Browsers show raster
      images, audio and video, and save all other files. With the further parameter
      "download", they save every file.

      The following reasons are possible for all methods of this service:

        - NO_BUCKET (FAILED_PRECONDITION): the cluster stores no files, because the
          application has not set Options.Bucket.
        - BUCKET_UNAVAILABLE (UNAVAILABLE): the bucket fails or does not respond.
          Retry later. All other services continue to work.
consumes:
  - application/json
produces:
  - application/json
paths:
  /raftchat.v1.AccountService/Register:
    post:
      summary: Register creates an account. It does not log in.
      description: |-
        The cluster converts the name to its canonical form (PRECIS
        UsernameCaseMapped, RFC 8265), so Alice and alice are the same name. A name
        also works in the capitals of its language: ı becomes i, ß becomes ss, and
        Greek letters lose their accents. The canonical form has 1 to 64 bytes:
        letters, digits and ASCII punctuation. For spaces and emoji, use
        display_name.

        To keep users from imitating others, names that look alike count as one
        name: those with the same skeleton (UTS 39), such as user1 and userl, or
        alice in Latin and in Cyrillic letters. The IDs of the application's users
        are never rejected for this reason. Some names, such as admin, are INVALID.
        So is a name that begins with "guest-", or that mixes Latin, Cyrillic and
        Greek letters within a word.

        The password has at least 8 characters of any kind, and at most 1,024
        bytes. It is INVALID if it is the name, or one of the 21,000 most common
        passwords, in upper or lower case.

        Callers: everyone.

        Reasons:

          - NAME_TAKEN (ALREADY_EXISTS) also if the application has reserved the
            name, or if its account was deleted in the last 30 days.
          - HOST_ACCOUNTS (UNIMPLEMENTED) if the application authenticates the
            users itself.
          - TLS_REQUIRED (FAILED_PRECONDITION) if the connection has no TLS and
            comes from another machine.
          - RATE_LIMITED if too many accounts were created from the address of the
            caller, or if it has tried too many taken names.
          - REGISTRATION_CLOSED (PERMISSION_DENIED) with
            Settings.registration_closed.

        Retry: safe. A retry fails with OPERATION_MISMATCH if its password is not
        the password of the account.
      operationId: AccountService_Register
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/RegisterResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/RegisterRequest'
      tags:
        - AccountService
      security: []
  /raftchat.v1.AccountService/Login:
    post:
      summary: |-
        Login checks a password and creates a session. An account has at most 32
        sessions, and a further login ends the oldest session.
      description: |-
        If the call has the token of a session of the same account, the new session
        replaces that session, as with ChangePassword.

        Callers: everyone.

        Reasons:

          - BAD_CREDENTIALS (UNAUTHENTICATED) for an unknown name or a wrong
            password.
          - RATE_LIMITED after too many wrong passwords from the address of the
            caller, or for the account. Wrong passwords from elsewhere do not
            hinder the last eight networks from which the account has logged in,
            nor a caller with a session of the account.
          - HOST_ACCOUNTS and TLS_REQUIRED as for Register.

        Retry: possible, but each success creates a session.
      operationId: AccountService_Login
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/LoginResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/LoginRequest'
      tags:
        - AccountService
      security: []
  /raftchat.v1.AccountService/CreateGuest:
    post:
      summary: |-
        CreateGuest creates an account with a random name and without a password,
        and its only session. A guest joins rooms by invitation, or if they have
        Rules.guests_allowed, and answers in direct rooms that others have opened.
        A guest cannot create rooms or invite users, and finds users and rooms only
        by their exact names. The account is deleted after 30 days without a call;
        its messages remain.
      description: |-
        Callers: everyone.

        Reasons:

          - REGISTRATION_CLOSED (PERMISSION_DENIED) without
            Settings.guests_allowed.
          - HOST_ACCOUNTS, TLS_REQUIRED and RATE_LIMITED as for Register.

        Retry: possible, but each success creates a guest.
      operationId: AccountService_CreateGuest
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/CreateGuestResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/CreateGuestRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/Logout:
    post:
      summary: |-
        Logout ends the session of the caller, another session of the account, or
        all its sessions. After Logout has returned, these sessions can change
        nothing and see no later change.
      description: |-
        A node that lags behind or is cut off from the others does not know of the
        logout yet. It still accepts reads and signals of these sessions, and
        responds from its old state. After an hour without a leader, such a node
        accepts no session.

        All clients of a user of the application share one session. Its end makes
        their streams and running changes fail with UNAVAILABLE. They try again,
        and the application accepts or rejects each client.

        Callers: users.

        Retry: safe. If the call has ended the session of the caller, a retry with
        the same token fails with UNAUTHENTICATED.
      operationId: AccountService_Logout
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/LogoutResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/LogoutRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/ChangePassword:
    post:
      summary: |-
        ChangePassword replaces the password and ends all sessions of the
        account. It requires the old password. Register has the rules for the new
        password.
      description: |-
        A thief may have a copy of the caller's own token, so the caller gets a new
        session, too. Open streams end with UNAUTHENTICATED; resume them with the
        new token. The new session has the label of the old one, but no push token.

        Callers: users.

        Reasons:

          - BAD_CREDENTIALS (UNAUTHENTICATED) for a wrong old password or an
            account without a password.
          - NOT_ALLOWED for a guest.
          - RATE_LIMITED and TLS_REQUIRED as for Login.
          - HOST_ACCOUNTS as for Register.
          - PASSWORD_CHANGED (ABORTED) if a concurrent call has changed the
            password.

        Retry: safe, as for Register. A retry may have the old token, and gets the
        same new token.
      operationId: AccountService_ChangePassword
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ChangePasswordResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ChangePasswordRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/DeleteAccount:
    post:
      summary: |-
        DeleteAccount deletes the account of the caller, and ends all its sessions.
        It requires the password, except for a guest of CreateGuest. The messages of
        the account remain, without the name of the sender.
      description: |-
        The account leaves all public and private rooms, as with
        RoomService.LeaveRoom: another member inherits each room that the account
        owns. A private room without members is deleted, unless it has messages of
        other users who exist, or is too long to tell. A direct room is deleted with
        its last account.

        The name stays taken for 30 days, unless an operator releases it. For that
        time, the cluster keeps a hash of the name, also after an erasure. A later
        account with the name has none of the rooms or bans of the old account, and
        nobody blocks it.

        Callers: users.

        Reasons: as for ChangePassword, except that the guests of CreateGuest are
        allowed. The application's guests get HOST_ACCOUNTS, like its other users.
        LEGAL_HOLD (FAILED_PRECONDITION) while a room of the user is on a legal hold.

        Retry: safe. After a success, a retry with the same token fails with
        UNAUTHENTICATED, because the session has ended.
      operationId: AccountService_DeleteAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.DeleteAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.DeleteAccountRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/ExportAccount:
    post:
      summary: |-
        ExportAccount returns one page of the data that the cluster stores about
        the caller; see ExportRecord. The export omits secrets (password hash,
        session tokens, push tokens, and short hashes of the networks of logins),
        the messages of other users, and deleted rooms. The clients of this library
        write each record as a line of JSON.
      description: |-
        The export has the messages that were sent before its first page was read.
        Each record appears once, in the state that it has when its page is read.
        For each account, a node runs only one search or export at a time, and
        further calls wait.

        Callers: users.
      operationId: AccountService_ExportAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ExportAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ExportAccountRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/ListAccounts:
    post:
      summary: |-
        ListAccounts lists the accounts that match a pattern. With a public
        directory, which only the application can enable, it searches all accounts,
        sorted by name.
      description: |-
        Otherwise, and for guests, it returns the account whose name equals the
        pattern, as BatchGetAccounts does. If the application authenticates the
        users, the matching members of the caller's rooms follow, oldest account
        first. An archived room counts if it is among the caller's newest 1,000.

        No pattern matches a disabled account. A guest of the application is found
        only by the exact name, and only by users who have shared a room with the
        guest.

        Callers: users.
      operationId: AccountService_ListAccounts
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.ListAccountsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.ListAccountsRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/GetOwnAccount:
    post:
      summary: GetOwnAccount returns the account of the caller with its privacy settings.
      description: 'Callers: users.'
      operationId: AccountService_GetOwnAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/GetOwnAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/GetOwnAccountRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/BatchGetAccounts:
    post:
      summary: |-
        BatchGetAccounts returns accounts by their exact names, and omits names
        that have no account. Other users receive no event when a profile changes,
        so clients should read the accounts again after some minutes. Without
        GetSettingsResponse.public_rooms, it also omits users who have never shared
        a room with the caller.
      description: 'Callers: users.'
      operationId: AccountService_BatchGetAccounts
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/BatchGetAccountsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/BatchGetAccountsRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/BatchGetPresences:
    post:
      summary: |-
        BatchGetPresences returns whether users are connected, as this node knows
        it. To receive changes, use SubscribeRequest.presence_users.
      description: 'Callers: users.'
      operationId: AccountService_BatchGetPresences
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/BatchGetPresencesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/BatchGetPresencesRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/UpdateAccount:
    post:
      summary: |-
        UpdateAccount changes the fields of the caller's account that are set in
        the request. It fails with NOT_ALLOWED if it would change a field that the
        application supplies, or the display name of an account with name_is_id.
      description: |-
        Callers: users.

        Retry: safe.
      operationId: AccountService_UpdateAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.UpdateAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: |-
            UpdateAccountRequest has new values for the fields of Account and Privacy. A
            field that is not set does not change, and an empty string deletes the value.
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.UpdateAccountRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/BlockAccount:
    post:
      summary: |-
        BlockAccount blocks a user for the caller, or ends the block. The blocked
        user receives no event.
      description: |-
        A blocked user cannot send or react in the direct room with the caller,
        react to the messages of the caller, invite or mention the caller, or see
        when the caller is online. The caller neither receives nor lists the
        messages of the blocked user in any room, and they do not count as unread.

        A block has these limits:

          - Earlier reactions of the blocked user remain visible, and so do
            reactions to the messages of others.
          - A blocked moderator can still change the role of the caller, in a room
            where the caller has or had a role.

        Callers: users.

        Reasons:

          - NO_SUCH_USER (NOT_FOUND).
          - INVALID (INVALID_ARGUMENT) for the caller's own name.
          - LIMIT (RESOURCE_EXHAUSTED) if the caller already blocks 1,000 users.

        Retry: safe.
      operationId: AccountService_BlockAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/BlockAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/BlockAccountRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/ListBlockedAccounts:
    post:
      summary: |-
        ListBlockedAccounts returns the names of all users whom the caller blocks,
        sorted.
      description: 'Callers: users.'
      operationId: AccountService_ListBlockedAccounts
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListBlockedAccountsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListBlockedAccountsRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/ListSessions:
    post:
      summary: |-
        ListSessions returns all sessions of the caller's account, oldest first.
        Logout can end each of these sessions.
      description: |-
        Callers: users.

        Reasons: HOST_ACCOUNTS (UNIMPLEMENTED) if the application authenticates the
        caller. The application then manages the sessions itself.
      operationId: AccountService_ListSessions
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListSessionsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListSessionsRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/UpdateSession:
    post:
      summary: |-
        UpdateSession changes the fields of the caller's session that are set in
        the request.
      description: |-
        All clients of a user of the application share one session, so their push
        tokens identify their devices. A device expires like a session. Send its
        token at each start of the client, and name it in Logout.

        Callers: users.

        Reasons: HOST_ACCOUNTS as for ListSessions, unless push_token is set.

        Retry: safe.
      operationId: AccountService_UpdateSession
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/UpdateSessionResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: |-
            UpdateSessionRequest has new values for the session of the caller. A field
            that is not set does not change, and an empty string deletes the value.
          in: body
          required: true
          schema:
            $ref: '#/definitions/UpdateSessionRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/GetOperation:
    post:
      summary: |-
        GetOperation says what has become of an earlier call of the caller, for
        example after its response was lost. It reads the newest state.
      description: 'Callers: users. The application is not asked.'
      operationId: AccountService_GetOperation
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/GetOperationResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/GetOperationRequest'
      tags:
        - AccountService
  /raftchat.v1.AccountService/CancelOperation:
    post:
      summary: |-
        CancelOperation uses up an operation ID, unless its call has taken effect. So
        the outcome is final, and never OPEN. A request that is still on its way then
        fails with OPERATION_MISMATCH. DeleteMessages with user works in steps, and
        may have taken some of them.
      description: |-
        Callers: users. The application is not asked.

        Retry: safe.
      operationId: AccountService_CancelOperation
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/CancelOperationResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/CancelOperationRequest'
      tags:
        - AccountService
  /raftchat.v1.MessageService/Send:
    post:
      summary: |-
        Send adds a message to a room. If the target is a user, it adds the message
        to the direct room with that user, and creates the room if necessary. It
        returns after a quorum has the message on disk.
      description: |-
        Callers: members of the room with the role in Rules.send. If the target is
        a user, all users; but a guest cannot create a direct room.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED).
          - NO_SUCH_USER (NOT_FOUND) also if the other account of a direct room is
            deleted.
          - NO_SUCH_MESSAGE (NOT_FOUND) for reply_to or Target.thread_root.
          - SLOW_DOWN (RESOURCE_EXHAUSTED) with a google.rpc.RetryInfo if the room
            has a slow mode.
          - NOT_ACCEPTED (PERMISSION_DENIED) if the other user blocks the caller or
            accepts no new contacts.

        Retry: safe.
      operationId: MessageService_Send
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/SendResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/SendRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/AppendMessage:
    post:
      summary: |-
        AppendMessage adds text to a message that was sent with SendRequest.stream,
        or ends the message. Subscribers receive only the new text; see
        MessageAppended. An append is not an edit, and changes neither the revision
        nor update_time.
      description: |-
        Wait for each call before the next one for the same message, and join the
        text of about 200 ms. A message that gets no text for a minute is marked as
        interrupted. Sinks and notifications see the message once, at its end.

        Callers: the sender of the message, while the rules allow it to send. It
        must be a bot, unless the application acts as the caller.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED).
          - NO_SUCH_MESSAGE (NOT_FOUND) also for a deleted message. Stop writing.
          - STREAM_ENDED (FAILED_PRECONDITION) if the message is not open any more,
            for example because a member has stopped it. Stop writing.
          - INVALID (INVALID_ARGUMENT) if the offset is beyond the end of the text,
            if the message has another text there or goes on after a finish, or if
            the text would exceed 16,384 bytes. Continue a longer text in a new
            message.
          - NOT_ACCEPTED as for Send.

        Retry: safe, even without an operation ID, because text that the message
        already has is not added again.
      operationId: MessageService_AppendMessage
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/AppendMessageResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/AppendMessageRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/StopMessage:
    post:
      summary: |-
        StopMessage ends an open message with STREAM_STATE_STOPPED. Its text stays,
        and its writer gets STREAM_ENDED. The call has no effect on a message that
        is not open.
      description: |-
        Callers: members of the room with the role in Rules.send.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED), NO_SUCH_MESSAGE (NOT_FOUND).
          - NOT_ACCEPTED (PERMISSION_DENIED) as for Send, and if the sender of the
            message blocks the caller.

        Retry: safe.
      operationId: MessageService_StopMessage
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/StopMessageResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/StopMessageRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/ListMessages:
    post:
      summary: |-
        ListMessages lists the messages of a room. It omits the messages that the
        caller has hidden, and the messages of users whom the caller blocks. If the
        target is a direct room or a thread that does not exist yet, the list is
        empty.
      description: |-
        Callers: members of the room.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NO_SUCH_USER
            (NOT_FOUND).
          - NO_SUCH_MESSAGE (NOT_FOUND) for Target.thread_root.
      operationId: MessageService_ListMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListMessagesRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/BatchGetMessages:
    post:
      summary: |-
        BatchGetMessages returns messages of a room in their current state. It
        omits messages that do not exist, that the caller has hidden, or that the
        caller cannot read.
      description: |-
        Callers: members of the room.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).
      operationId: MessageService_BatchGetMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/BatchGetMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/BatchGetMessagesRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/SearchMessages:
    post:
      summary: |-
        SearchMessages finds the messages that meet all conditions of the request,
        in one room or in all rooms of the caller, with their threads. It reads the
        current messages, so it reflects edits immediately. It omits deleted
        messages, and the messages that ListMessages omits.
      description: |-
        The newest message is first. The replies in a thread are sorted at the
        place of their root message, or last if the root has expired. So these
        replies can appear twice if the root expires between two pages. If the
        caller has ever had more than 2,000 rooms, this order holds for the recent
        messages, which reach back over the last 2,000 rooms that were archived.
        Older and imported messages follow in groups of 2,000 rooms, from the
        newest rooms down, and each group is sorted separately.

        A call does a limited amount of work, so many pages in a row can be empty.
        It works for up to a second, and much shorter while other searches wait.
        For each account, a node runs only one search or export at a time, and
        further calls wait. A page token gives no rights: each page has only what
        its caller may read at that time.

        Callers: users; with a target, members of the room.

        Reasons: as for ListMessages.
      operationId: MessageService_SearchMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/SearchMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/SearchMessagesRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/UpdateMessage:
    post:
      summary: |-
        UpdateMessage replaces the content of a message of the caller: text,
        mentions, attachments and data.
      description: |-
        Callers: the sender, while the rules allow the caller to send.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED).
          - NO_SUCH_MESSAGE (NOT_FOUND) also for a deleted message.
          - TOO_LATE (FAILED_PRECONDITION) after Settings.edit_window. Send a new
            message instead.
          - INVALID (INVALID_ARGUMENT) while the message has STREAM_STATE_OPEN.
          - REVISION_CHANGED (ABORTED) if the revision in the request differs from
            the revision of the message.
          - LIMIT (RESOURCE_EXHAUSTED) with Room.keeps_versions, if the message would
            have more than 100 versions or 256 KiB of them. Send a new message.
          - NOT_ACCEPTED (PERMISSION_DENIED) in a direct room whose other user
            blocks the caller.

        Retry: safe.
      operationId: MessageService_UpdateMessage
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/UpdateMessageResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: UpdateMessageRequest has the content and the limits of SendRequest.
          in: body
          required: true
          schema:
            $ref: '#/definitions/UpdateMessageRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/DeleteMessages:
    post:
      summary: |-
        DeleteMessages deletes messages for all members. Only the number, sender,
        times and thread of each message remain. The call has no effect on messages
        that are already deleted. If one message cannot be deleted, the call
        deletes none.
      description: |-
        With user, a moderator deletes that user's recent messages in the room and
        its threads. The call examines up to 100,000 messages, newest first, and
        deletes in steps. After an error, call it again to delete the rest.

        Callers: the sender of the messages, the user on whose behalf they were
        sent (see Message.requester), and moderators of the room. For a message
        with a type, only moderators and a sender who could edit it.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED), NO_SUCH_MESSAGE (NOT_FOUND).
          - TOO_LATE (FAILED_PRECONDITION) after Settings.delete_window. Ask a
            moderator or an operator.

        Retry: safe.
      operationId: MessageService_DeleteMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.DeleteMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.DeleteMessagesRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/React:
    post:
      summary: |-
        React adds a reaction of the caller to a message, or removes the reaction.
        Adding the same reaction again has no effect.
      description: |-
        Callers: members of the room, unless Rules.react names another role. A member
        can remove their own reaction despite that rule or a block. Moderators and the
        owner can always remove a reaction for everybody.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED).
          - NO_SUCH_MESSAGE (NOT_FOUND) also for a deleted message.
          - INVALID (INVALID_ARGUMENT) if a new reaction is neither one emoji nor a
            reaction that the message already has.
          - LIMIT (RESOURCE_EXHAUSTED) if the message already has 32 different
            reactions or 8 reactions of the caller.
          - NOT_ACCEPTED (PERMISSION_DENIED) for a new reaction if the sender of the
            message or the other user of a direct room blocks the caller.

        Retry: safe.
      operationId: MessageService_React
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ReactResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ReactRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/ListReactions:
    post:
      summary: |-
        ListReactions lists the users who reacted to a message, oldest account
        first.
      description: |-
        Callers: members of the room.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED),
        NO_SUCH_MESSAGE (NOT_FOUND).
      operationId: MessageService_ListReactions
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListReactionsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListReactionsRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/PinMessage:
    post:
      summary: |-
        PinMessage pins a message for all members, or removes the pin. ListMessages
        lists the pinned messages.
      description: |-
        Callers: members with the role in Rules.pin, by default moderators. In a
        direct room, both users.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NOT_ALLOWED
            (PERMISSION_DENIED).
          - NO_SUCH_MESSAGE (NOT_FOUND) also for a deleted message.
          - LIMIT (RESOURCE_EXHAUSTED) if the room already has 100 pinned messages.
          - NOT_ACCEPTED as for Send.

        Retry: safe.
      operationId: MessageService_PinMessage
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/PinMessageResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/PinMessageRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/SaveMessage:
    post:
      summary: |-
        SaveMessage adds a message to the caller's private list of saved messages,
        or removes it from that list. No event reports the change, so the other
        sessions of the caller must list the saved messages again.
      description: |-
        Callers: members of the room.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).
          - NO_SUCH_MESSAGE (NOT_FOUND) also for a deleted message.
          - LIMIT (RESOURCE_EXHAUSTED) if the caller already has 1,000 saved
            messages. A message does not count if it is gone, or if the caller can
            neither read it nor get it back by joining its room or ending a block.

        Retry: safe.
      operationId: MessageService_SaveMessage
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/SaveMessageResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/SaveMessageRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/ListSavedMessages:
    post:
      summary: |-
        ListSavedMessages lists the messages that the caller has saved and can
        read, sorted by room.
      description: 'Callers: users.'
      operationId: MessageService_ListSavedMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListSavedMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListSavedMessagesRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/ReportMessage:
    post:
      summary: |-
        ReportMessage sends a complaint about a message to the operators and the
        application, with a copy of the message and of the messages around it; see
        Report. The sender is not informed. The caller can also report a message
        after hiding it, or after blocking its sender.
      description: |-
        With Room.keeps_versions, the report also has the earlier versions that the
        caller could have read, and the caller can report a deleted message.

        The files of the message count for the caller's file quota while the report
        keeps them. If they exceed that quota, the report keeps only the text.

        Callers: members of the room.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).
          - NO_SUCH_MESSAGE (NOT_FOUND) also for a deleted message without such a
            version.
          - LIMIT (RESOURCE_EXHAUSTED) after 20 reports on one day (UTC).

        Retry: safe.
      operationId: MessageService_ReportMessage
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ReportMessageResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ReportMessageRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/HideMessages:
    post:
      summary: |-
        HideMessages hides messages from the caller, in all sessions. Other members
        still see them.
      description: |-
        Callers: members of the room.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED),
        NO_SUCH_MESSAGE (NOT_FOUND).

        Retry: safe.
      operationId: MessageService_HideMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/HideMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/HideMessagesRequest'
      tags:
        - MessageService
  /raftchat.v1.MessageService/MarkRead:
    post:
      summary: |-
        MarkRead moves the read marker of the caller forward. It never moves the
        marker back. It also clears NotificationSettings.marked_unread, and the
        mentions that edits have added before the marker; see Room.unread. In a
        thread, only followers have a marker. The call waits up to 100 ms for other
        changes, with which it can share a write to the disks.
      description: |-
        Callers: members of the room.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED),
        NO_SUCH_MESSAGE (NOT_FOUND).

        Retry: safe.
      operationId: MessageService_MarkRead
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/MarkReadResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/MarkReadRequest'
      tags:
        - MessageService
  /raftchat.v1.RoomService/OpenDirectRoom:
    post:
      summary: |-
        OpenDirectRoom returns the direct room of the caller and another user, and
        creates it if necessary. Each pair of users has one direct room, which they
        can only archive. Both have the role MEMBER, so neither can mention
        everyone. Users can also open a direct room with themselves. If the room is
        archived, it becomes active.
      description: |-
        Callers: users; a guest can only open a direct room that exists.

        Reasons:

          - NO_SUCH_USER (NOT_FOUND).
          - NOT_ACCEPTED (PERMISSION_DENIED) if the room does not exist yet, and
            the user blocks the caller or accepts no new contacts.

        Retry: safe.
      operationId: RoomService_OpenDirectRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/OpenDirectRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/OpenDirectRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/CreateRoom:
    post:
      summary: |-
        CreateRoom creates a public or private room, and makes the caller its
        owner. The name has the same canonical form, length and reserved words as
        the name of an account; see AccountService.Register.
      description: |-
        Callers: users, except guests.

        Reasons:

          - NAME_TAKEN (ALREADY_EXISTS) for a public room, if another public room
            has the name or one that looks like it. After a public room is deleted
            or renamed, only its owner can use the name in the next 30 days, unless
            an operator releases it.
          - RATE_LIMITED by default after 100 rooms per day.

        Retry: safe.
      operationId: RoomService_CreateRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/CreateRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/CreateRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/GetRoom:
    post:
      summary: |-
        GetRoom returns a room of the caller, one of its threads, or a room to
        which the caller is invited.
      description: |-
        Callers: members of the room, and invited users.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).
      operationId: RoomService_GetRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/GetRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/GetRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/UpdateRoom:
    post:
      summary: UpdateRoom changes the fields of a room that are set in the request.
      description: |-
        Callers: the owner, and members with the role in Rules.update, by default
        moderators. Only the owner can change the rules, but see
        Rules.set_slow_mode. A new name for a public room needs
        GetSettingsResponse.public_rooms. Only the application can change
        the data of a room with a key, and an avatar that it has supplied. Except
        for the owner, a member needs the role in Rules.send, too, to write a new
        name, display name, topic, avatar or data.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED),
        NOT_ALLOWED (PERMISSION_DENIED), DIRECT_ROOM (FAILED_PRECONDITION),
        NAME_TAKEN (ALREADY_EXISTS) as for CreateRoom.

        Retry: safe.
      operationId: RoomService_UpdateRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/UpdateRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: |-
            UpdateRoomRequest has new values for a room, with the limits of
            CreateRoomRequest. A field that is not set does not change. An empty string
            deletes the value, but the name cannot be empty.
          in: body
          required: true
          schema:
            $ref: '#/definitions/UpdateRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/DeleteRoom:
    post:
      summary: |-
        DeleteRoom deletes a room for all members. No user can read it afterwards,
        and other users can take its name after 30 days.
      description: |-
        Callers: the owner, unless Room.keeps_versions is set.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED),
        NOT_ALLOWED (PERMISSION_DENIED), DIRECT_ROOM (FAILED_PRECONDITION).

        Retry: safe.
      operationId: RoomService_DeleteRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.DeleteRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.DeleteRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/JoinRoom:
    post:
      summary: |-
        JoinRoom makes the caller a member of a public room, or accepts the
        invitation to a room. If the caller is already a member, it only makes an
        archived room active.
      description: |-
        If the room has no owner, the caller becomes the owner if the caller has
        created the room, or if it has no members and has never had a message.
        A guest never becomes the owner, nor does a READER who returns. And nobody
        does if the room has messages and Rules.hide_history, because the owner could
        reveal these messages. An operator can give any such room an owner.

        Room IDs are easy to guess. So without a public directory (see
        AccountService.ListAccounts), the call accepts a room ID only if the caller
        was invited to the room or has been a member. Join other public rooms by
        name. Without GetSettingsResponse.public_rooms, each room needs an
        invitation.

        Callers: users.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND) also for a private room whose invitation has
            ended; see SetRole.
          - NOT_ALLOWED (PERMISSION_DENIED) for a banned user, and for a guest who
            needs an invitation and has none.
          - MUTED (PERMISSION_DENIED) if the caller is muted in the room, and has
            chosen a new display name, avatar or data since leaving it.
          - LIMIT (RESOURCE_EXHAUSTED) if the room has 100 members or more, and the
            caller has 1,000 such rooms already; see ArchiveRoom.

        Retry: safe.
      operationId: RoomService_JoinRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/JoinRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/JoinRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/LeaveRoom:
    post:
      summary: |-
        LeaveRoom ends the membership of the caller in a room, or declines an
        invitation. Afterwards, the caller receives no events of the room.
      description: |-
        If the owner leaves, the moderator who has been in the room longest becomes
        the owner, counted from the last join. If the room has no moderator, the
        member who has been there longest does. Bots that are not moderators are
        chosen only if nobody else is left. Guests, readers and disabled accounts
        never inherit a room, which may thus be left without an owner; see JoinRoom.
        A private room is deleted when its last member leaves.

        A direct room always has both its members, so LeaveRoom archives it. To
        keep the other user from bringing it back with a message, block that user.

        Callers: users.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).

        Retry: safe.
      operationId: RoomService_LeaveRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/LeaveRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/LeaveRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/ArchiveRoom:
    post:
      summary: ArchiveRoom archives a room for the caller, or makes it active again.
      description: |-
        A user can have any number of rooms, each of which is active or archived.
        The user can read and search an archived room, and send to it. But the room
        is missing from ListRooms and from GetUnreadCount, and the user receives no
        events of its members, messages and threads. A new message in the room or
        in one of its threads makes the room active for all members, and so does an
        edit that adds a mention, unless the member blocks the sender. So no
        message is missed. Read markers and settings stay as they are, and other
        members notice nothing.

        A user has at most 1,000 active rooms. For each further room, the cluster
        archives an old one, if possible one that is read and not a favorite. A
        room with unread messages or threads outlasts all read rooms. Two kinds of
        rooms count separately, with 1,000 each:

          - Direct rooms that other users have opened, until the user opens them or
            sends a message. So unknown senders cannot displace the rooms of a
            user.
          - Rooms with more than 100 members, which cannot be archived. If more
            than 1,000 rooms of a user grow to this size, the cluster archives them
            after all.

        Callers: members of the room.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND) also for a thread, NOT_MEMBER
            (PERMISSION_DENIED).
          - LIMIT (RESOURCE_EXHAUSTED) if the room has more than 100 members. Mute
            the room or leave it.

        Retry: safe.
      operationId: RoomService_ArchiveRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ArchiveRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ArchiveRoomRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/SetRole:
    post:
      summary: 'SetRole sets the role of a user in a room:'
      description: |-
        - INVITED invites a user who is not a member. The user accepts with
            JoinRoom, or declines with LeaveRoom. Inviting a member has no effect.
            Members with the role in Rules.invite may invite, but guests may not.
          - NONE removes a member or withdraws an invitation, and has no effect on
            a banned user. With end_ban, it ends a ban instead. An inviter below
            MODERATOR cannot withdraw an invitation.
          - BANNED removes a user, who then cannot join or be invited. It also
            removes the user's reactions in the room and its threads: from 100
            messages immediately, and from the others about a minute later, unless
            the ban has ended by then. For a ban with an end, see Restrict.
          - READER, MEMBER and MODERATOR change the permissions of a member. A
            READER who leaves and joins again is still a READER. Only moderators
            can invite such a user, who then joins as a MEMBER.
          - OWNER makes a member the owner, whose account must not be disabled. The
            former owner becomes a moderator.

        Moderators can set the roles up to MEMBER for users whose role is below
        MODERATOR. The owner can set all roles. Members can lower their own role,
        even to BANNED. The owner is the exception: the owner can leave with NONE,
        but must name another owner before taking any other role.

        A ban and the role READER are restrictions, which only the rank that has
        imposed them or a higher rank can lift. The ranks are moderator, owner and
        operator. Repeating a restriction raises its rank to that of the caller,
        and the ban of a READER keeps the higher of both ranks.

        An invitation expires after 30 days. The user can then be invited again.

        An invitation ends for good when its inviter loses the right to invite: the
        inviter leaves, is removed, banned or deleted, or no longer has the role in
        Rules.invite. From then on, no method shows or accepts the invitation. The
        invited user and the members receive member_changed with NONE, up to about
        a minute later if more than 100 invitations are open. The same holds while
        the inviter is disabled, but the invitation returns with the inviter.
        Roles and pins stay when the user who has set them loses this right.

        If a user with a higher role than the inviter repeats an invitation, this
        user becomes the inviter. A user has at most 100 open invitations. At this
        limit, a new invitation replaces the oldest invitation from the inviter who
        has the most, so that nobody can displace the invitations of others.

        Callers: members of the room.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED), NO_SUCH_USER
            (NOT_FOUND), DIRECT_ROOM (FAILED_PRECONDITION).
          - NOT_ALLOWED (PERMISSION_DENIED) also if the new role is READER or
            higher and the user is not a member, and if a higher rank has imposed
            the restriction that the call would lift.
          - NOT_ACCEPTED (PERMISSION_DENIED) if the user blocks the caller or
            accepts no new contacts. This applies to an invitation, and to the ban
            of a user who never had a role in the room.

        Retry: safe.
      operationId: RoomService_SetRole
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.SetRoleResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.SetRoleRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/PreviewChange:
    post:
      summary: |-
        PreviewChange says what a request would do now, and changes nothing. Show the
        result to the user, and then send the request with the returned Expectation.
        The cluster then does nothing that the user has not agreed to.
      description: |-
        Callers: members of the room, and invited users. The role of another user
        needs a moderator. The application is asked as for GetRoom.

        Reasons: those of the request, including CHANGED_ELSEWHERE (ABORTED) if it
        expects another role. The consequences that it expects are ignored.
      operationId: RoomService_PreviewChange
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.PreviewChangeResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.PreviewChangeRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/Restrict:
    post:
      summary: |-
        Restrict mutes or bans a user in a room, for a time or for good, or lifts
        that restriction; see Restriction. A second call replaces the restriction
        of the same kind. The user receives restriction_changed.
      description: |-
        Only the rank that has imposed a restriction, or a higher rank, can replace
        or lift it. The ranks are moderator, owner and operator.

        Callers: moderators of the room, for users with a lower role.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND) also for a thread, NOT_MEMBER
            (PERMISSION_DENIED), NO_SUCH_USER (NOT_FOUND), DIRECT_ROOM
            (FAILED_PRECONDITION), NOT_ACCEPTED (PERMISSION_DENIED) as for SetRole.
          - NOT_ALLOWED (PERMISSION_DENIED) also for the mute of a user who never had
            a role in the room.
          - LIMIT (RESOURCE_EXHAUSTED) if the room has 10,000 restrictions.
          - OPERATION_TOO_OLD (FAILED_PRECONDITION) if the call was delayed, and would
            undo a newer one, or if its restriction would already have ended.

        Retry: safe. The duration of a delayed call counts from the time in its
        operation ID.
      operationId: RoomService_Restrict
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.RestrictResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.RestrictRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/ListRestrictions:
    post:
      summary: |-
        ListRestrictions lists the mutes and then the bans that are in force in a
        room, each with the oldest account first. An operator's restrictions have
        neither a reason nor a moderator here.
      description: |-
        Callers: moderators of the room.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED),
        NOT_ALLOWED (PERMISSION_DENIED).
      operationId: RoomService_ListRestrictions
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.ListRestrictionsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.ListRestrictionsRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/ListRooms:
    post:
      summary: |-
        ListRooms lists the active rooms of the caller with their unread counts and
        last messages, but no threads. The rooms to which the caller is invited are
        first. The others are sorted by the time of their last message or else of
        their creation, newest first. The first page fixes the rooms and their
        order, so new messages do not make later pages skip or repeat a room.
      description: |-
        With archived, it lists the archived rooms instead, newest room first; see
        ArchiveRoom.

        Callers: users.
      operationId: RoomService_ListRooms
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.ListRoomsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.ListRoomsRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/GetUnreadCount:
    post:
      summary: |-
        GetUnreadCount returns the number for a badge: the unread messages in the
        active rooms of the caller and in their followed threads. Only the messages
        that the NotificationSettings select count, so a muted room adds nothing,
        and a large room by default only its mentions. Rooms that the application
        hides from the caller do not count.
      description: 'Callers: users.'
      operationId: RoomService_GetUnreadCount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/GetUnreadCountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/GetUnreadCountRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/SearchRooms:
    post:
      summary: |-
        SearchRooms lists the public rooms whose names match a pattern, sorted by
        name. Without a public directory (see AccountService.ListAccounts), the
        pattern must be the exact name of a room. Without
        GetSettingsResponse.public_rooms, the caller must also be a member of the
        room, or be invited.
      description: 'Callers: users.'
      operationId: RoomService_SearchRooms
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/SearchRoomsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/SearchRoomsRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/ListMembers:
    post:
      summary: |-
        ListMembers lists the members of a room, oldest account first. For a thread,
        it lists the members of the parent, with their read markers in the thread.
      description: |-
        A room with Room.hides_audience hides its audience from users who start no
        conversations (see GetSettingsResponse.users_start_conversations), and from
        the guests of an application, unless they are moderators of the room. They
        see only bots, and the members who have sent a message, reacted or been
        mentioned there; with Rules.hide_history, only since the caller has joined.
        Those who were members when Rules.send gave the room its audience also still
        see each other. All methods and events follow this rule, and treat the other
        members like users who do not exist.

        Callers: members of the room, who can also list the invited and the banned
        users. Invited users can list only the owner and the moderators, and must
        set role to OWNER or MODERATOR.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).
      operationId: RoomService_ListMembers
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.ListMembersResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.ListMembersRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/ListThreads:
    post:
      summary: |-
        ListThreads lists the threads of a room, in the order of their root
        messages. With only_followed, it lists the threads that the caller follows,
        oldest thread first. Without a room, it omits those of archived rooms.
      description: |-
        Callers: members of the room.

        Reasons without only_followed: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER
        (PERMISSION_DENIED).
      operationId: RoomService_ListThreads
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListThreadsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListThreadsRequest'
      tags:
        - RoomService
  /raftchat.v1.RoomService/UpdateNotificationSettings:
    post:
      summary: |-
        UpdateNotificationSettings changes the settings of the caller for a room,
        in all sessions. For a thread, the level NONE makes the caller stop
        following the thread, and any other level makes the caller follow it.
      description: |-
        Callers: members of the room.

        Reasons: NO_SUCH_ROOM (NOT_FOUND), NOT_MEMBER (PERMISSION_DENIED).

        Retry: safe.
      operationId: RoomService_UpdateNotificationSettings
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/UpdateNotificationSettingsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/UpdateNotificationSettingsRequest'
      tags:
        - RoomService
  /raftchat.v1.ClusterService/GetStatus:
    post:
      summary: |-
        GetStatus returns the state of the responding node. If a user calls over
        gRPC and is not a guest, it also returns the servers of the cluster. A node
        responds even if it has no leader, is draining or has failed, and never
        waits for a newer state.
      description: 'Callers: everyone. See AccountService for the definition of users.'
      operationId: ClusterService_GetStatus
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/GetStatusResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/GetStatusRequest'
      tags:
        - ClusterService
      security: []
  /raftchat.v1.ClusterService/GetSettings:
    post:
      summary: |-
        GetSettings returns the settings that operators have chosen, as the
        responding node knows them.
      description: 'Callers: everyone.'
      operationId: ClusterService_GetSettings
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/raftchat.v1.GetSettingsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/raftchat.v1.GetSettingsRequest'
      tags:
        - ClusterService
  /raftchat.admin.v1.AdminService/ListAccounts:
    post:
      summary: |-
        ListAccounts lists the accounts whose names match a pattern, sorted by
        name. The account whose whole name is the pattern comes first.
      operationId: AdminService_ListAccounts
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.ListAccountsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.ListAccountsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ListLargestAccounts:
    post:
      summary: |-
        ListLargestAccounts lists the accounts that store the most, largest first.
        It reads a small record of every account, and has no further pages.
      operationId: AdminService_ListLargestAccounts
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListLargestAccountsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListLargestAccountsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/CreateAccount:
    post:
      summary: |-
        CreateAccount creates the account of a person or a bot, even if the
        registration is closed. A bot can send messages with a type only if a
        caller without an account has created it or has set its kind, so that an
        operator cannot forge such messages.
      description: |-
        Reasons:

          - NAME_TAKEN (ALREADY_EXISTS), as for
            raftchat.v1.AccountService.Register. If the application authenticates
            the users itself or has reserved the name, only an account with the
            same name counts.
          - INVALID (INVALID_ARGUMENT) for a bot with a password.
          - HOST_ACCOUNTS (UNIMPLEMENTED) for a password, if the application
            authenticates the users itself or has reserved the name.
          - TLS_REQUIRED for a password, as for
            raftchat.v1.AccountService.Register.

        Retry: safe. If a retry has another password, the account keeps the
        password of the first attempt.
      operationId: AdminService_CreateAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/CreateAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/CreateAccountRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/UpdateAccount:
    post:
      summary: UpdateAccount changes the fields of an account that are set in the
        request.
      description: |-
        All sessions of the account end if the account is disabled, or gets a
        password or another kind. A guest of CreateGuest cannot log in again, so a
        guest whose session ends loses access for good. The account of a guest does
        not expire while it is disabled. An account that becomes a bot loses its
        password.

        If the application authenticates the users, the kind PERSON makes a guest a
        full user, who keeps the rooms and messages. Calls as a guest with this ID
        then fail with UNAUTHENTICATED, even if the guest has never made a call.
        A user of the application can also be disabled before the first call.

        Reasons:

          - NO_SUCH_USER (NOT_FOUND).
          - OPERATION_TOO_OLD (FAILED_PRECONDITION) if the call would enable the
            account, is at least a second late, and a newer call has disabled it.
          - INVALID (INVALID_ARGUMENT) if a guest would become an operator, if a
            guest of CreateGuest would become a person without a password, or if a
            bot or a guest would have a password.
          - HOST_ACCOUNTS and TLS_REQUIRED for a password, as for CreateAccount.

        Retry: as for CreateAccount.
      operationId: AdminService_UpdateAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.UpdateAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.UpdateAccountRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/CreateToken:
    post:
      summary: |-
        CreateToken creates a session for a bot. The session does not expire. It
        ends in the same ways as other sessions, for example through
        UpdateAccountRequest.end_sessions, or when the bot has 32 newer sessions.
      description: |-
        Reasons:

          - NO_SUCH_USER (NOT_FOUND), ACCOUNT_DISABLED (PERMISSION_DENIED).
          - INVALID (INVALID_ARGUMENT) if the account is not a bot.
          - NOT_ALLOWED (PERMISSION_DENIED) for the account of an operator, if the
            bot can send messages with a type; see CreateAccount.
          - HOST_ACCOUNTS and TLS_REQUIRED, as for a password in CreateAccount.

        Retry: possible, but each success creates a session.
      operationId: AdminService_CreateToken
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/CreateTokenResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/CreateTokenRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/DeleteAccount:
    post:
      summary: |-
        DeleteAccount deletes an account, like
        raftchat.v1.AccountService.DeleteAccount. A user of the application stays
        deleted for 30 days, or until ReleaseName, CreateAccount or an import: the
        user's calls fail with UNAUTHENTICATED, and calls that name the user with
        NO_SUCH_USER. A guest can return at once, with a new account.
      description: |-
        For 30 days after a deletion, or until ReleaseName, a call with erase still
        erases the account. Later, use DeleteMessagesRequest.erase_deleted_senders
        with one of its messages.

        Reasons: NO_SUCH_USER (NOT_FOUND) if there is nothing to delete or erase. If
        the application has its own users, the ID then stays deleted all the same.
        LEGAL_HOLD (FAILED_PRECONDITION) names a room on hold in which the user has
        written. Disable the account until the hold ends.

        Retry: safe.
      operationId: AdminService_DeleteAccount
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.DeleteAccountResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.DeleteAccountRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ReleaseName:
    post:
      summary: |-
        ReleaseName lets anybody take the name of a deleted account, which would
        otherwise stay taken for 30 days. The new account receives what users send
        to that name, so create it immediately if the name is for a certain user.
        ReleaseName also frees the name of a deleted or renamed public room, and
        removes the hash by which imports recognize a deleted user. A deleted user
        of the application can then return.
      description: |-
        Reasons: NO_SUCH_USER (NOT_FOUND) if neither the name nor one that looks
        like it is held.

        Retry: safe.
      operationId: AdminService_ReleaseName
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ReleaseNameResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ReleaseNameRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ListRooms:
    post:
      summary: |-
        ListRooms lists all rooms, or the rooms of one user, oldest first. Both
        lists include direct rooms. The rooms whose ID, whole key, name or display
        name is the pattern come before the other matches. The ID of a thread finds
        its room. A direct room matches by the names of its users, among the first
        20,000 rooms of the first 100 users that match.
      description: 'Reasons: NO_SUCH_USER (NOT_FOUND).'
      operationId: AdminService_ListRooms
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.ListRoomsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.ListRoomsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ListMembers:
    post:
      summary: ListMembers lists the members of a room, without their read markers.
      description: 'Reasons: NO_SUCH_ROOM (NOT_FOUND).'
      operationId: AdminService_ListMembers
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.ListMembersResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.ListMembersRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/SetRole:
    post:
      summary: |-
        SetRole adds, removes, bans, demotes or promotes a user in a room. Adding a
        user needs no invitation. If a user becomes the owner, the former owner
        becomes a moderator. A private room without a key is deleted when its last
        member is removed.
      description: |-
        Only an operator can lift a ban or the role READER that an operator has
        set. Adding a banned user ends the ban, but NONE does so only with end_ban.

        If the room has no owner, a user who is added as a MEMBER or MODERATOR
        becomes the owner. This does not apply to a guest, a disabled account, a
        former READER, a user whom an operator has banned there, or a room with a
        hidden history.

        Reasons:

          - NO_SUCH_ROOM, NO_SUCH_USER (NOT_FOUND), DIRECT_ROOM
            (FAILED_PRECONDITION).
          - LIMIT (RESOURCE_EXHAUSTED) as for RoomService.JoinRoom.
          - NOT_ALLOWED (PERMISSION_DENIED) if a disabled account would become the
            owner.
          - OPERATION_TOO_OLD (FAILED_PRECONDITION) if the call was delayed, and
            would undo a newer removal or ban.
          - INVALID (INVALID_ARGUMENT) if the owner would remain a member with a
            lower role. Name another owner first. A room with a key has no owner,
            so OWNER is invalid there.

        Retry: safe.
      operationId: AdminService_SetRole
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.SetRoleResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.SetRoleRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/Restrict:
    post:
      summary: |-
        Restrict mutes or bans any user in any room or everywhere, or lifts that
        restriction, as raftchat.v1.RoomService.Restrict does. Only an operator can
        lift it again. A user of the application needs no account yet.
      description: |-
        A ban everywhere disables the account, as UpdateAccount does, and its end
        enables the account again. UpdateAccountRequest.disabled lifts such a ban,
        or takes its end away.

        Reasons:

          - NO_SUCH_ROOM, NO_SUCH_USER (NOT_FOUND).
          - DIRECT_ROOM (FAILED_PRECONDITION) in a direct room, except for the mute of
            one of its users.
          - NOT_ALLOWED (PERMISSION_DENIED) for a ban that would take a room from its
            owner, or delete a private room with its last member. Mute that user, or
            call SetRole, which has a preview.
          - OPERATION_TOO_OLD (FAILED_PRECONDITION) as for RoomService.Restrict.

        Retry: safe.
      operationId: AdminService_Restrict
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.RestrictResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: |-
            RestrictRequest needs exactly one of room_id and everywhere. Its other fields
            are those of raftchat.v1.RestrictRequest.
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.RestrictRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ListRestrictions:
    post:
      summary: |-
        ListRestrictions lists the mutes and bans that are in force. Those that
        apply everywhere are first, and then those of the oldest room. Without a
        room or a user, it omits the bans by SetRole and the accounts that
        UpdateAccount has disabled.
      description: 'Reasons: NO_SUCH_ROOM, NO_SUCH_USER (NOT_FOUND).'
      operationId: AdminService_ListRestrictions
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.ListRestrictionsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.ListRestrictionsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/SetRecordKeeping:
    post:
      summary: |-
        SetRecordKeeping decides whether any room, also a direct room, keeps the
        earlier versions of its messages, and whether it is on a legal hold. Both
        also apply to its threads.
      description: |-
        With keep_versions, each edit and each deletion keeps what it replaces,
        including files, for HostService.ReadVersions and for exports. The room
        stays when its last member leaves. Retention, erasure and DeleteRoom remove
        the versions with their messages.

        During a legal hold, no message of the room expires. DeleteRoom fails, and so
        does the deletion or erasure of an account that has written or deleted a
        message in the room. An erasure that has already begun continues.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND), also for a thread.
          - LEGAL_HOLD (FAILED_PRECONDITION) if a room on hold would keep no
            versions.
          - LIMIT (RESOURCE_EXHAUSTED) if 10,000 rooms are on hold.
          - OPERATION_TOO_OLD (FAILED_PRECONDITION) if the call was delayed, and
            would undo a newer one.

        Retry: safe.
      operationId: AdminService_SetRecordKeeping
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/SetRecordKeepingResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: SetRecordKeepingRequest changes only the fields that are set.
          in: body
          required: true
          schema:
            $ref: '#/definitions/SetRecordKeepingRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/DeleteRoom:
    post:
      summary: |-
        DeleteRoom deletes any room with its messages, threads and files. Reports
        keep their copies. The users of a deleted direct room can begin a new one.
      description: |-
        Reasons: NO_SUCH_ROOM (NOT_FOUND), also if the room is already deleted, and
        LEGAL_HOLD (FAILED_PRECONDITION).

        Retry: safe.
      operationId: AdminService_DeleteRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.DeleteRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.DeleteRoomRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/PreviewChange:
    post:
      summary: |-
        PreviewChange says what a request would do now, and changes nothing; see
        raftchat.v1.RoomService.PreviewChange. A user of the application who has no
        account yet gets one, as with SetRole.
      description: 'Reasons: those of the request.'
      operationId: AdminService_PreviewChange
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.PreviewChangeResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.PreviewChangeRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/DeleteMessages:
    post:
      summary: |-
        DeleteMessages deletes messages of any room or thread for everybody. Copies
        in reports remain. With user, it deletes that user's recent messages, as
        raftchat.v1.MessageService.DeleteMessages does.
      description: |-
        Reasons: NO_SUCH_MESSAGE (NOT_FOUND), and LEGAL_HOLD (FAILED_PRECONDITION) for
        erase_deleted_senders. The call then deletes no message.

        Retry: safe.
      operationId: AdminService_DeleteMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.DeleteMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.DeleteMessagesRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ListReports:
    post:
      summary: |-
        ListReports lists the reports of the last 30 days, oldest first. A page has
        at most 20 reports, and about 1 MiB.
      operationId: AdminService_ListReports
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListReportsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListReportsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ResolveReport:
    post:
      summary: |-
        ResolveReport marks a report as resolved. It has no effect on a report that
        is already resolved. If the sender of the message is deleted, the report
        loses the name, and after an erasure also the copies of this sender.
      description: |-
        Reasons: NO_SUCH_REPORT (NOT_FOUND) also for an expired report. List the
        reports again.

        Retry: safe.
      operationId: AdminService_ResolveReport
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ResolveReportResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ResolveReportRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/GetSettings:
    post:
      summary: GetSettings returns the settings of the cluster.
      operationId: AdminService_GetSettings
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/admin.v1.GetSettingsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/admin.v1.GetSettingsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/UpdateSettings:
    post:
      summary: UpdateSettings changes the settings that are set in the request.
      description: |-
        Reasons, if the request has a backup_window:

          - NOT_ALLOWED (PERMISSION_DENIED) for a user or a host key, because the
            backup must survive the theft of either.
          - INVALID (INVALID_ARGUMENT) for a shorter window or 0 without
            confirm_backup_deletion.
          - NO_BUCKET if the node has no bucket, unless the window is 0.

        Retry: safe.
      operationId: AdminService_UpdateSettings
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/UpdateSettingsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: |-
            UpdateSettingsRequest has new values for the fields of raftchat.v1.Settings.
            A field that is not set does not change. Each duration is 0, or from a minute
            to 292 years.
          in: body
          required: true
          schema:
            $ref: '#/definitions/UpdateSettingsRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.AdminService/ListSinks:
    post:
      summary: |-
        ListSinks returns the progress of the sinks of the application.
        ClusterService reports the errors of sinks as findings.
      operationId: AdminService_ListSinks
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ListSinksResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ListSinksRequest'
      tags:
        - AdminService
  /raftchat.admin.v1.HostService/EnsureUser:
    post:
      summary: |-
        EnsureUser creates the account of a user of the application, or updates its
        profile. So other users see the name of a user who has never opened the
        chat. A call that changes nothing causes no event.
      description: |-
        Reasons: NAME_TAKEN (ALREADY_EXISTS) if somebody has registered the name
        with a password, NO_SUCH_USER (NOT_FOUND) if the application says that it
        has no such user, or has deleted the user in the last 30 days.
        AdminService.ReleaseName lets a deleted user return.

        Retry: safe.
      operationId: HostService_EnsureUser
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/EnsureUserResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/EnsureUserRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/EnsureRoom:
    post:
      summary: |-
        EnsureRoom creates the private room with a key, or updates it and adds
        members, in one step. With remove_others, it also removes all other members.
        Concurrent calls with one key return the same room, and take effect one
        after the other. A call that changes nothing causes no event.
      description: |-
        The room has no owner, and stays when its members leave.
        AdminService.DeleteRoom deletes it, and frees the key for a new room.

        Reasons, after which the call has changed no room:

          - NO_SUCH_USER (NOT_FOUND) names the unknown member.
          - NO_SUCH_ROOM (NOT_FOUND) with must_exist.
          - LIMIT (RESOURCE_EXHAUSTED) for remove_others or archived in a room with
            more than 100 members.
          - OPERATION_TOO_OLD (FAILED_PRECONDITION) if the call would change the
            room, and has arrived after a call with a newer operation ID. This only
            concerns a call that is at least a second late, and only if one of the
            two has remove_others, if both have archived or delete_after, or if the
            newer one may have removed a user whom this call adds. Read your data
            again, and use a new ID.

        Retry: safe. Without an operation ID, a retry counts as a new call, and can
        undo a newer one.
      operationId: HostService_EnsureRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/EnsureRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/EnsureRoomRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/FindRoom:
    post:
      summary: FindRoom returns the room with a key.
      description: 'Reasons: NO_SUCH_ROOM (NOT_FOUND).'
      operationId: HostService_FindRoom
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/FindRoomResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/FindRoomRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/RemoveMembers:
    post:
      summary: |-
        RemoveMembers ends memberships and invitations in a public or private room.
        It ignores users who have neither, and never ends a ban. A private room
        without a key is deleted when its last member is removed.
      description: |-
        Reasons: NO_SUCH_ROOM (NOT_FOUND), DIRECT_ROOM (FAILED_PRECONDITION).

        Retry: safe.
      operationId: HostService_RemoveMembers
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/RemoveMembersResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/RemoveMembersRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/Post:
    post:
      summary: |-
        Post sends a message to any room or thread. Rules, mutes, bans and the
        hooks of the application do not apply. A sender does not become a member,
        but the export and the erasure of its account include the message.
      description: |-
        Reasons: NO_SUCH_ROOM, NO_SUCH_USER, NO_SUCH_MESSAGE for reply_to or the
        root of a thread (NOT_FOUND).

        Retry: safe.
      operationId: HostService_Post
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/PostResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/PostRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/AppendPost:
    post:
      summary: |-
        AppendPost continues or ends a message that Post has begun with stream, as
        raftchat.v1.MessageService.AppendMessage does. Rules and the hooks do not
        apply.
      description: |-
        Reasons: NO_SUCH_ROOM, NO_SUCH_MESSAGE also for a deleted message
        (NOT_FOUND), STREAM_ENDED (FAILED_PRECONDITION).

        Retry: safe, even without an operation ID.
      operationId: HostService_AppendPost
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/AppendPostResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/AppendPostRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/UpdatePost:
    post:
      summary: |-
        UpdatePost edits any message as raftchat.v1.MessageService.UpdateMessage
        does, for example a card whose order has a new status. The sender and the
        type stay. Rules, the time limit for edits and the hooks do not apply.
      description: |-
        Reasons: NO_SUCH_ROOM, NO_SUCH_MESSAGE also for a deleted message
        (NOT_FOUND), REVISION_CHANGED (ABORTED).

        Retry: safe.
      operationId: HostService_UpdatePost
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/UpdatePostResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/UpdatePostRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ReadMessages:
    post:
      summary: |-
        ReadMessages lists the messages of any room or thread, also those that a
        member has hidden. It moves no read marker.
      description: 'Reasons: NO_SUCH_ROOM (NOT_FOUND).'
      operationId: HostService_ReadMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ReadMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ReadMessagesRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ReadVersions:
    post:
      summary: |-
        ReadVersions returns what edits and a deletion have replaced in a message,
        while its room kept versions; see AdminService.SetRecordKeeping.
      description: |-
        Reasons: NO_SUCH_ROOM, NO_SUCH_MESSAGE also for an expired message
        (NOT_FOUND).
      operationId: HostService_ReadVersions
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ReadVersionsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ReadVersionsRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ReadFile:
    post:
      summary: |-
        ReadFile returns a part of any stored file that a message, a version, an
        avatar or a report has. Compare the whole content with Attachment.sha256.
      description: 'Reasons: those of raftchat.v1.FileService.DownloadFile.'
      operationId: HostService_ReadFile
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ReadFileResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ReadFileRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ImportMessages:
    post:
      summary: |-
        ImportMessages adds old messages to a room, with their senders, times,
        edits, reactions, replies and threads. A room takes imports until a user or
        the application sends a message to it.
      description: |-
        An import notifies nobody, reaches no sink, and has no rate limit. It leaves
        nothing unread, unless memberships say so. Subscribers receive room_changed
        with imported in place of the messages. Missing senders, reactors and
        members become accounts without a password. An existing account with the
        same name counts as that user. A request without a room imports users.

        An import gives history only to those who could read it at its source. New
        rooms are private unless the request says public. A room that no import has
        created is used only by its room_id. The room of an earlier import gets no
        further messages if it has readers whom the request does not allow.

        Anybody may have registered a name, and would read the private rooms of its
        user. So the call fails if one of its users is a bot, a guest or an account
        with a password, unless confirmed_users has the user, or an earlier import
        has made the account a member.

        The room remembers the ID of each message for as long as it has the
        message. So a call is idempotent, and adds nothing twice. Wait for its
        success before the next call for the same room: a message cannot be
        inserted before a newer one.

        The cluster remembers for good which room the first call has created for a
        room_key or a room_name, and which accounts for members and direct_users.
        Later calls use that room, even if it has another name by then. If the room
        or one of the direct users was deleted, they create nothing, and reject
        each message with a note. To import such messages again, choose another key
        or name, or create a room and use its room_id. AdminService.ReleaseName
        makes the cluster forget a deleted user. A newer export_time also brings
        them back.

        A bad message does not fail the call. It is skipped, and has a note in the
        response. Use validate_only first to find most of these messages.

        Reasons:

          - NO_SUCH_ROOM (NOT_FOUND) for room_id.
          - NAME_TAKEN (ALREADY_EXISTS) if EnsureRoom has created a room with the
            room_key, or if the name for a new public room is not free. Also for
            unconfirmed accounts, which the error names.
          - INVALID (INVALID_ARGUMENT) if the room has other readers; see members
            and public.

        Retry: safe.
      operationId: HostService_ImportMessages
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ImportMessagesResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          description: |-
            ImportMessagesRequest may have up to 4 MiB, or 1 MiB with a host key. It
            needs exactly one of room_id, room_key, room_name, direct_users and users.
          in: body
          required: true
          schema:
            $ref: '#/definitions/ImportMessagesRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ImportFile:
    post:
      summary: |-
        ImportFile uploads a file for ImportMessages, which gives it to the sender
        of its message, or makes it an avatar. The file gets the checks of
        raftchat.v1.FileService.UploadFile, but no quota applies. It expires after a
        day unless an import uses it.
      description: |-
        A file of more than 256 KiB needs one call for each part, at the same node,
        and at most 30 seconds apart. After any error, begin the file again.

        Reasons: those of UploadFile, and NO_SUCH_FILE (NOT_FOUND) if the node does
        not expect this part.
      operationId: HostService_ImportFile
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ImportFileResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ImportFileRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ExportRooms:
    post:
      summary: |-
        ExportRooms returns some rooms page by page, in the form that ImportMessages
        takes. AdminService.ListRooms finds their IDs, ExportUsers describes the
        users whom the records name, and ReadFile returns their files.
      description: |-
        An export has nothing that is erased or expired, and a deleted message only
        if it has versions. It is not a snapshot: each page has the state at its own
        time. A page token is valid on all nodes.
      operationId: HostService_ExportRooms
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ExportRoomsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ExportRoomsRequest'
      tags:
        - HostService
  /raftchat.admin.v1.HostService/ExportUsers:
    post:
      summary: |-
        ExportUsers returns the accounts of some users, in the form that
        ImportMessages takes. It returns no passwords, sessions or rights of
        operators.
      operationId: HostService_ExportUsers
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/ExportUsersResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/ExportUsersRequest'
      tags:
        - HostService
  /raftchat.v1.EventService/SendSignal:
    post:
      summary: |-
        SendSignal sends a short-lived notice, such as "typing", to the other
        members of a room who have a Subscribe stream with room_signals at this
        moment. The signal for a thread goes to all members who can read the
        thread, even if they do not follow it. A block stops signals in both
        directions. Nobody receives the signal if the direct room or the thread
        does not exist yet.
      description: |-
        The signal is not stored, and success does not mean that anybody has
        received it. An overloaded node drops a signal that has waited for more than
        250 ms. A retry may deliver it twice. The call needs no leader.

        Callers: members who may send messages to the room.

        Reasons:

          - NO_SUCH_ROOM, NO_SUCH_USER, NO_SUCH_MESSAGE, NOT_MEMBER, NOT_ALLOWED:
            as for MessageService.Send.
          - LIMIT (RESOURCE_EXHAUSTED): the room has more than 100 members. Do not
            retry.
          - RATE_LIMITED (RESOURCE_EXHAUSTED): a node accepts 50 signals of an
            account in a burst, and then 10 per second.
      operationId: EventService_SendSignal
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/SendSignalResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/SendSignalRequest'
      tags:
        - EventService
  /raftchat.v1.FileService/BatchGetFileURLs:
    post:
      summary: |-
        BatchGetFileURLs returns short-lived URLs, with which a browser can load
        files without a header, as <img> and <video> must. It omits the files that
        do not exist or that the caller may not read.
      description: |-
        A URL works on all nodes, and lets everybody who has it download this one
        file as the caller. It stops working when it expires, when the session of
        the caller ends, and when the caller loses the access to the file. It
        cannot be used for anything else.

        The request of an <img> lacks the credentials of the application. So the
        application identifies the caller during this call, and not when the URL is
        used. If the application ends a login, it should also call Logout.

        Callers: users.
      operationId: FileService_BatchGetFileURLs
      responses:
        "200":
          description: A successful response.
          schema:
            $ref: '#/definitions/BatchGetFileURLsResponse'
        default:
          description: An error with code, message and details.
          schema:
            type: object
      parameters:
        - name: body
          in: body
          required: true
          schema:
            $ref: '#/definitions/BatchGetFileURLsRequest'
      tags:
        - FileService
definitions:
  Account:
    type: object
    properties:
      name:
        type: string
        description: Identifies the user; see AccountService.Register and name_is_id.
      createTime:
        type: string
        format: date-time
        description: Not set for a user of the application who has not used the chat
          yet.
      loginTime:
        type: string
        format: date-time
        description: |-
          The time of the last login. Not set before the first login, and if the
          caller may not see the presence of the user.
      displayName:
        type: string
        description: |-
          The name for display, such as "Alice Smith". Several users can have the
          same display name.
      avatarUri:
        type: string
        description: The address of a picture, or empty. At most 1,024 bytes.
      data:
        type: string
        description: |-
          Custom data, which the cluster stores and does not interpret. Empty for
          strangers. If the application authenticates the users, only the application
          can change it. Otherwise it is a claim of the user.
      privacy:
        $ref: '#/definitions/Privacy'
        description: Only set for the caller's own account.
      kind:
        $ref: '#/definitions/AccountKind'
        description: Whether the user is a person, a guest or a bot.
      operator:
        type: boolean
        description: |-
          Whether the user may call raftchat.admin.v1. Only set for the caller's own
          account.
      nameIsId:
        type: boolean
        description: |-
          Whether name is an ID from the application: 1 to 255 bytes, which all
          requests compare byte for byte. Do not show such a name. Show display_name,
          or a placeholder if that is empty. A mention of the user has display_name
          in the text, and name in Message.mentions.
      displayNameFromHost:
        type: boolean
        description: |-
          Whether the application supplies display_name and avatar_uri. The user then
          cannot change the field.
      avatarFromHost:
        type: boolean
        description: See display_name_from_host.
      restriction:
        $ref: '#/definitions/Restriction'
        description: |-
          The mute that applies everywhere, or for operators the ban of a disabled
          account. Only set for the caller's own account, and for operators.
    description: |-
      Account is the information about a user that the caller may see.

      Strangers see neither data nor login_time, nor the Presence of the user. A
      stranger is a caller who shares no room with the user. An invitation does not
      count, nor does a room that hides its audience; see RoomService.ListMembers.
      Anybody can open a direct room, so such a room counts only after the user has
      opened it, or has read or sent a message in it. For the application's own
      clients (Node.Client in Go), nobody is a stranger.
  AccountKind:
    type: string
    enum:
      - ACCOUNT_KIND_UNSPECIFIED
      - ACCOUNT_KIND_PERSON
      - ACCOUNT_KIND_GUEST
      - ACCOUNT_KIND_BOT
    default: ACCOUNT_KIND_UNSPECIFIED
    description: |-
      AccountKind says who is behind an account.

       - ACCOUNT_KIND_UNSPECIFIED: The kind of a user of the application who has no account yet. Treat it as
      PERSON.
       - ACCOUNT_KIND_PERSON: A person who has registered, or a user of the application.
       - ACCOUNT_KIND_GUEST: A person who has not registered, see CreateGuest.
       - ACCOUNT_KIND_BOT: A program. Only the application and operators create such accounts.
  AppendMessageRequest:
    type: object
    properties:
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      offset:
        type: integer
        format: int64
        description: |-
          The place of text in the message, in bytes of UTF-8: the size of all that
          the writer has sent before.
      text:
        type: string
        description: |-
          Whole characters of UTF-8, or empty. The cluster does not clean the text,
          because that would move the offsets. So a control character other than line
          feed and tab is INVALID, and the writer must remove it.
      finish:
        type: boolean
        description: Ends the message after this text, with STREAM_STATE_UNSPECIFIED.
      interrupt:
        type: boolean
        description: |-
          Ends the message after this text, with STREAM_STATE_INTERRUPTED. It cannot
          be combined with finish.
      choices:
        type: array
        items:
          type: string
        description: |-
          Only with finish: the choices of the message, as in SendRequest. If the
          list is empty, the message keeps its choices.
      operationId:
        type: string
        description: |-
          Clients recognize a change by this field, and may set it as for any other
          change. The offset makes a retry harmless, so the cluster uses only the time
          in the ID, to protect other messages after a restore.
  AppendMessageResponse:
    type: object
  AppendPostRequest:
    type: object
    properties:
      operationId:
        type: string
        description: |-
          Clients recognize a change by this field. The offset makes an append
          idempotent, so the cluster uses only the time in the ID, after a restore.
      append:
        $ref: '#/definitions/AppendMessageRequest'
        description: As for a bot. If it has an operation_id, the time in that ID
          counts.
  AppendPostResponse:
    type: object
  ArchiveRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      restore:
        type: boolean
        description: Make the room active instead.
  ArchiveRoomResponse:
    type: object
  Attachment:
    type: object
    properties:
      uri:
        type: string
        description: |-
          "chat-file:ID" for a file of the cluster, or any other URI. 1 to 2,048
          bytes.
      name:
        type: string
        description: At most 256 bytes.
      mediaType:
        type: string
        description: The media type, such as "image/png". At most 256 bytes.
      sizeBytes:
        type: string
        format: uint64
        description: The size of the file.
      sha256:
        type: string
        format: byte
        description: The SHA-256 of the file. Empty or 32 bytes.
      data:
        type: string
        description: Custom data. At most 1,024 bytes.
      thumbnailUri:
        type: string
        description: |-
          A small image that stands for the file, or empty. It has the form and the
          limit of uri. A file of the cluster must be a PNG, JPEG, GIF or WebP
          image of at most 5 MiB and 1,024 by 1,024 pixels.
      width:
        type: integer
        format: int64
        description: |-
          The size of an image or a video in pixels, so that clients can reserve its
          place before it has loaded. The sender sets them, and 0 means unknown. An
          image that the cluster stores gets the size in its header; the sender can
          only swap the sides, for a rotated photo. AVIF and HEIF can hold more
          pixels than their headers say, so load them only when the user asks.
      height:
        type: integer
        format: int64
        description: See width.
    description: |-
      Attachment refers to a file: one from FileService.UploadFile, or one that the
      client has stored elsewhere.

      For a file of the cluster, name, media_type, size_bytes and sha256 are those
      of the upload, whatever the sender sets. If the sender may not use the file,
      the call fails with NO_SUCH_FILE (NOT_FOUND). For other files, all fields are
      claims of the sender.

      Another URI with the media type "text/x-link-preview" is a link preview. Only
      the application can add one: a node drops the previews that a user sends.
  BatchGetAccountsRequest:
    type: object
    properties:
      names:
        type: array
        items:
          type: string
        description: 1 to 100 names.
  BatchGetAccountsResponse:
    type: object
    properties:
      accounts:
        type: array
        items:
          $ref: '#/definitions/Account'
        description: The accounts that exist, and that the caller may see.
  BatchGetFileURLsRequest:
    type: object
    properties:
      uris:
        type: array
        items:
          type: string
        description: 1 to 100 URIs of the form "chat-file:ID". Other URIs are omitted.
  BatchGetFileURLsResponse:
    type: object
    properties:
      urls:
        type: array
        items:
          $ref: '#/definitions/FileURL'
        description: In the order of the request.
  BatchGetMessagesRequest:
    type: object
    properties:
      roomId:
        type: string
      seqs:
        type: array
        items:
          type: string
          format: uint64
        description: 1 to 50 sequence numbers.
  BatchGetMessagesResponse:
    type: object
    properties:
      messages:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: The messages that the caller can read.
  BatchGetPresencesRequest:
    type: object
    properties:
      users:
        type: array
        items:
          type: string
        description: At most 500 names.
  BatchGetPresencesResponse:
    type: object
    properties:
      presences:
        type: array
        items:
          $ref: '#/definitions/Presence'
        description: |-
          One presence for each user, sorted by name. Names that no account can have
          are omitted.
  BlockAccountRequest:
    type: object
    properties:
      operationId:
        type: string
      user:
        type: string
        description: The name of the user.
      remove:
        type: boolean
        description: End the block instead.
  BlockAccountResponse:
    type: object
  CancelOperationRequest:
    type: object
    properties:
      id:
        type: string
        description: The operation_id of the earlier call.
  CancelOperationResponse:
    type: object
    properties:
      outcome:
        $ref: '#/definitions/OperationOutcome'
        description: |-
          What has become of the earlier call. It is DONE if the cancellation is too
          late.
      receipt:
        $ref: '#/definitions/Receipt'
        description: Set if a Send is DONE.
  ChangePasswordRequest:
    type: object
    properties:
      operationId:
        type: string
      oldPassword:
        type: string
        description: The current password of the account.
      newPassword:
        type: string
        description: As for Register.
  ChangePasswordResponse:
    type: object
    properties:
      token:
        type: string
        description: The token for all later calls, as in LoginResponse.
  Consequences:
    type: object
    properties:
      deletesRoom:
        type: boolean
        description: |-
          The room is deleted with its messages, for example with its last member, or
          with the end of a legal hold during which its lifetime has passed.
      deletesRecord:
        type: boolean
        description: The deleted room keeps a record; see Room.keeps_versions.
      newOwner:
        type: string
        description: |-
          The name of the next owner. It is empty if the room is left without an owner,
          and not set if the owner stays.
      endedInvitations:
        type: integer
        format: int64
        description: |-
          The number of invitations that end because their inviters lose the right to
          invite. The count examines at most 1,000 invitations.
      retention:
        type: string
        description: If it is set, the room has messages above this age, which now
          expire.
    description: Consequences are the effects of a request that its caller cannot
      undo.
  CreateAccountRequest:
    type: object
    properties:
      operationId:
        type: string
      name:
        type: string
        description: As for raftchat.v1.AccountService.Register.
      kind:
        $ref: '#/definitions/AccountKind'
        description: PERSON or BOT. UNSPECIFIED means PERSON.
      password:
        type: string
        description: |-
          As for raftchat.v1.AccountService.Register. Empty for an account to which
          nobody can log in with a password, and for a bot.
      operator:
        type: boolean
        description: Whether the user may call raftchat.admin.v1.
  CreateAccountResponse:
    type: object
    properties:
      account:
        $ref: '#/definitions/ManagedAccount'
        description: The account after the call.
  CreateGuestRequest:
    type: object
    properties:
      displayName:
        type: string
        description: At most 256 bytes.
  CreateGuestResponse:
    type: object
    properties:
      token:
        type: string
        description: The only way into the account, so store it.
      account:
        $ref: '#/definitions/Account'
        description: It has the random name.
      serverTime:
        type: string
        format: date-time
        description: The clock of the cluster.
    description: CreateGuestResponse has the fields of LoginResponse.
  CreateRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      name:
        type: string
        description: 1 to 64 bytes; see CreateRoom.
      kind:
        $ref: '#/definitions/RoomKind'
        description: |-
          PUBLIC or PRIVATE. UNSPECIFIED means PUBLIC. Without
          GetSettingsResponse.public_rooms, it means PRIVATE, and PUBLIC fails with
          NOT_ALLOWED.
      topic:
        type: string
        description: At most 1,024 bytes.
      avatarUri:
        type: string
        description: At most 1,024 bytes.
      data:
        type: string
        description: At most 4,096 bytes.
      rules:
        $ref: '#/definitions/Rules'
        description: Not set for the default rules.
      displayName:
        type: string
        description: At most 256 bytes.
  CreateRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room after the call.
  CreateTokenRequest:
    type: object
    properties:
      user:
        type: string
        description: The name of the user.
      label:
        type: string
        description: As in raftchat.v1.Session. At most 256 bytes.
  CreateTokenResponse:
    type: object
    properties:
      token:
        type: string
        description: |-
          As in raftchat.v1.LoginResponse. The cluster stores only a hash, and cannot
          return the token again.
  DeletionPreview:
    type: object
    properties:
      deleted:
        type: boolean
        description: Whether an account with this name was deleted in the last 30
          days.
      erasable:
        type: boolean
        description: Whether DeleteAccountRequest.erase can still erase a deleted
          account.
      heldRoomId:
        type: string
        description: A room whose legal hold forbids the deletion, or empty.
      erasureHeldRoomId:
        type: string
        description: The same with erase, which also concerns deleted accounts with
          this name.
      ownedRooms:
        $ref: '#/definitions/RoomSample'
        description: |-
          The rooms that the account owns, and that get another owner or none. Like
          the next field, it is not set if there are none.
      abandonedRooms:
        $ref: '#/definitions/RoomSample'
        description: |-
          The private rooms of which the account is the last member. Each is deleted
          once none of its authors has an account.
      deletedDirectRooms:
        type: integer
        format: int64
        description: The number of direct rooms that are deleted, because they have
          no other user.
    description: DeletionPreview is what DeleteAccount would find for a name.
  EnsureRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      key:
        type: string
        description: |-
          1 to 255 bytes of UTF-8 without control characters, compared byte for byte.
          Members see the key. Never reuse a key for something else, because the new
          members would read the earlier conversation.
      displayName:
        type: string
        description: At most 256 bytes. If it is not set, the room keeps its display
          name.
      data:
        type: string
        description: |-
          Custom data, at most 4,096 bytes, which members can read but not change. If
          it is not set, the room keeps its data.
      rules:
        $ref: '#/definitions/Rules'
        description: |-
          Replaces the rules that rules_mask names, or without a mask all rules if it
          is set. Here, the default of Rules.invite is NOBODY, so that only the
          application adds members.
      members:
        type: array
        items:
          type: string
        description: |-
          At most 100 users, who become members without an invitation. Banned and
          deleted users are skipped. Other members stay, unless remove_others is set.
      unread:
        type: string
        format: uint64
        description: |-
          The number of the last messages that are unread for the members whom this
          call adds. They can read these messages even with Rules.hide_history. What
          a former member has read stays read.
      removeOthers:
        type: boolean
        description: |-
          Makes members the complete list, which must not be empty. All other members,
          also moderators and bots, are removed as by RemoveMembers, and all
          invitations end. Bans stay, and so do the roles of the listed members. The
          room may have at most 100 members before the call. If the room exists, the
          call skips the members who have no account and can get none.
      topic:
        type: string
        description: At most 1,024 bytes. If it is not set, the room keeps its topic.
      avatarUri:
        type: string
        description: |-
          The address of the room's picture: at most 1,024 bytes, and not a file of
          the cluster. The components load it, and members cannot change it. If it is
          not set, the room keeps its picture.
      archived:
        type: boolean
        description: |-
          True archives the room for all members, and for those who are added later.
          False makes it active for all. Set it when a case closes or reopens. A new
          message makes the room active again, so post a last message first. A room
          with more than 100 members cannot be archived.

          A member who has an unread message keeps the room until reading it, if the
          room has two members, or if that member has read or written there.
      keepVersions:
        type: boolean
        description: |-
          Makes the room keep the earlier versions of its messages. False changes
          nothing; see AdminService.SetRecordKeeping.
      rulesMask:
        type: string
        description: |-
          The rules to change, such as "slow_mode", or "slowMode" in JSON. It works
          like raftchat.v1.UpdateRoomRequest.rules_mask.
      deleteAfter:
        type: string
        description: |-
          The cluster deletes the room when it and its threads have had no message
          for this time. It counts from this call at the earliest, unless the call
          changes nothing. It is at least a minute, and the deletion can be a minute
          late. 0 keeps the room. If the field is not set, the room keeps its value.

          A legal hold defers the deletion, sinks still receive all messages, and
          reports keep their copies. After 30 more days, the cluster forgets who was
          a member. A subscription that resumes from before the deletion then misses
          that event.
      mustExist:
        type: boolean
        description: |-
          Fail with NO_SUCH_ROOM instead of creating the room, for example to archive
          a room that may have been deleted.
  EnsureRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: Without the fields that depend on a user.
  EnsureUserRequest:
    type: object
    properties:
      operationId:
        type: string
      user:
        type: string
        description: The ID of the user, as in the tokens of the application.
      displayName:
        type: string
        description: |-
          At most 256 bytes. Empty keeps the present name. A token with a name
          replaces it again.
      avatarUri:
        type: string
        description: |-
          At most 1,024 bytes, and not a file of the cluster. The components load it,
          and the user cannot change it. Empty keeps the present avatar.
      data:
        type: string
        description: |-
          Custom data, at most 4,096 bytes, which the user cannot change. Those who
          share a room with the user can read it, unless that room hides its audience
          from them. If it is not set, the account keeps its data.
      clearAvatarUri:
        type: boolean
        description: |-
          Makes an empty avatar_uri remove the avatar that the application has
          supplied.
  EnsureUserResponse:
    type: object
  Expectation:
    type: object
    properties:
      role:
        $ref: '#/definitions/MemberRole'
        description: |-
          The present role of the user whom the request names, or of the caller for
          LeaveRoom. UNSPECIFIED accepts each role.
      keepsVersions:
        type: boolean
        description: |-
          The present Room.keeps_versions. If the field is not set, it accepts both
          values.
      legalHold:
        type: boolean
        description: |-
          The same for Room.legal_hold. Only operators and the application can expect
          a hold.
      consequences:
        $ref: '#/definitions/Consequences'
        description: |-
          The request may have these consequences, or fewer. Without the field, it may
          have none.
    description: |-
      Expectation keeps a request from acting on a state that its user has not seen.
      For example, "revoke the invitation" expects the role INVITED, and so cannot
      remove a user who has joined meanwhile.

      A request that does not meet its expectation has no effect, and fails with
      CHANGED_ELSEWHERE (ABORTED). A request without one acts on any state. Below
      feature level 4, the node checks just before the change, and not atomically.
  ExportAccountRequest:
    type: object
    properties:
      pageToken:
        type: string
        description: |-
          The next_page_token of the previous page. Empty for the first page. It is
          valid on all nodes.
  ExportAccountResponse:
    type: object
    properties:
      records:
        type: array
        items:
          $ref: '#/definitions/ExportRecord'
        description: At most about 1 MiB of records.
      nextPageToken:
        type: string
        description: |-
          The page_token of the next page. Empty only on the last page. A page may be
          short or empty although more pages follow.
  ExportRecord:
    type: object
    properties:
      account:
        $ref: '#/definitions/Account'
        description: The first record.
      session:
        $ref: '#/definitions/Session'
        description: |-
          A session of the user. Users whom the application authenticates have no
          sessions.
      room:
        $ref: '#/definitions/Room'
        description: |-
          A room in which the user has or had a role, or a thread in which the user
          has taken part. The records of the user's messages and reactions in this
          room follow. The room has only id, kind, peer, thread_root, role,
          read_seq and notification_settings, and also its names if the user can
          still see the room.
      message:
        $ref: '#/definitions/Message'
        description: |-
          A message of the user, even if the user can no longer read its room, or
          an answer to the user that the user can read; see Message.requester. The
          message has no reactions, pin or thread.
      reactions:
        $ref: '#/definitions/ExportedReactions'
        description: The reactions of the user to a message.
      savedMessage:
        $ref: '#/definitions/MessageId'
        description: A message that the user has saved.
      hiddenMessage:
        $ref: '#/definitions/MessageId'
        description: A message that the user has hidden.
      blockedUser:
        type: string
        description: The name of a user whom the caller blocks.
      report:
        $ref: '#/definitions/ExportedReport'
        description: A complaint of the user.
      restriction:
        $ref: '#/definitions/Restriction'
        description: |-
          A mute or a ban of the user in a room. It follows the record of that
          room.
    description: ExportRecord is one item of the data of a user. Later versions can
      add kinds.
  ExportRoomsRequest:
    type: object
    properties:
      roomIds:
        type: array
        items:
          type: string
        description: Up to 1,000 rooms. Deleted and missing rooms are skipped.
      pageToken:
        type: string
        description: From the previous response for the same rooms. Empty for the
          first page.
  ExportRoomsResponse:
    type: object
    properties:
      records:
        type: array
        items:
          $ref: '#/definitions/ExportedRecord'
        description: |-
          For each room: the room, its messages with each thread after its root, and
          its memberships. A room can continue on the next page. A page has at most
          about 1 MiB, and may be empty although more pages follow.
      nextPageToken:
        type: string
        description: Empty after the last page.
  ExportUsersRequest:
    type: object
    properties:
      names:
        type: array
        items:
          type: string
        description: 1 to 1,000 names.
  ExportUsersResponse:
    type: object
    properties:
      users:
        type: array
        items:
          $ref: '#/definitions/ImportedUser'
        description: |-
          One user for each of the first names, and at least one. Ask again for the
          others. A name without an account is a deleted user.
  ExportedReactions:
    type: object
    properties:
      messageId:
        $ref: '#/definitions/MessageId'
        description: The message that has the reactions.
      keys:
        type: array
        items:
          type: string
        description: At most 8; see ReactRequest.key.
    description: ExportedReactions contains the reactions of the user to one message.
  ExportedRecord:
    type: object
    properties:
      room:
        $ref: '#/definitions/ImportMessagesRequest'
        description: |-
          Begins a room. It has the fields that select and describe the room, and
          no members, messages or memberships.
      message:
        $ref: '#/definitions/ImportedMessage'
        description: |-
          A message with more than 1,000 reactions keeps only those of the oldest
          accounts.
      membership:
        $ref: '#/definitions/ImportedMembership'
        description: The role, the hidden messages or a followed thread of a user.
    description: ExportedRecord is a part of a room.
  ExportedReport:
    type: object
    properties:
      messageId:
        $ref: '#/definitions/MessageId'
        description: The reported message.
      reason:
        type: string
        description: As the reporter has written it. At most 1,024 bytes.
      createTime:
        type: string
        format: date-time
        description: When the user has reported the message.
    description: |-
      ExportedReport is a complaint that the user has made with
      MessageService.ReportMessage.
  FileURL:
    type: object
    properties:
      uri:
        type: string
        description: '"chat-file:ID".'
      url:
        type: string
        description: |-
          "files/ID?token=TOKEN", relative to the HTTP handler of any node. For ten
          minutes, a session gets the same URL, so that a page can reuse the file.
      expireTime:
        type: string
        format: date-time
        description: |-
          10 to 20 minutes after the call. The clock of a device may be wrong, so
          clients should ask again ten minutes after their call.
    description: FileURL is a short-lived URL of a file.
  FindRoomRequest:
    type: object
    properties:
      key:
        type: string
        description: As in EnsureRoomRequest.
  FindRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: |-
          Without the fields that depend on a user. Its field archived says whether
          EnsureRoom has archived the room, and no message has followed.
  GetOperationRequest:
    type: object
    properties:
      id:
        type: string
        description: The operation_id of the earlier call.
  GetOperationResponse:
    type: object
    properties:
      outcome:
        $ref: '#/definitions/OperationOutcome'
        description: What has become of the earlier call so far.
      receipt:
        $ref: '#/definitions/Receipt'
        description: Set if a Send is DONE.
  GetOwnAccountRequest:
    type: object
  GetOwnAccountResponse:
    type: object
    properties:
      account:
        $ref: '#/definitions/Account'
        description: With privacy and operator.
      storageKey:
        type: string
        format: byte
        description: |-
          32 secret bytes, with which a client can encrypt what it stores on a device,
          such as drafts. Keep the key only in memory, so that nobody can read that
          data after the login has ended. All sessions of an account get the same key,
          and a new account with the same name gets another.
  GetRoomRequest:
    type: object
    properties:
      roomId:
        type: string
      roomKey:
        type: string
        description: |-
          The Room.key of a room, in place of room_id. If the caller is not a member
          of such a room, the call fails with NO_SUCH_ROOM.
  GetRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room as the caller sees it.
  GetStatusRequest:
    type: object
  GetStatusResponse:
    type: object
    properties:
      nodeId:
        type: string
        description: The node that has responded.
      role:
        $ref: '#/definitions/Role'
        description: The role of that node.
      term:
        type: string
        format: uint64
        description: The current term of raft.
      leaderId:
        type: string
        description: The node ID of the leader. Empty if the node knows no leader.
      appliedIndex:
        type: string
        format: uint64
        description: The index of the last log entry that the node has applied.
      ready:
        type: boolean
        description: |-
          Whether the node is in the cluster, knows a leader, and has all data that
          was acknowledged before its start.
      detail:
        type: string
        description: A human-readable reason if ready is false.
      servers:
        type: array
        items:
          $ref: '#/definitions/Server'
        description: |-
          The servers of the latest raft configuration that the node knows. Empty
          unless the caller is a user. Also empty for guests, and for users who call
          through the node's HTTP handler.
      clusterId:
        type: string
        description: Empty before the node belongs to a cluster.
      serverTime:
        type: string
        format: date-time
        description: The time of the cluster, for operation IDs. Only set if the node
          is ready.
  GetUnreadCountRequest:
    type: object
  GetUnreadCountResponse:
    type: object
    properties:
      unread:
        type: integer
        format: int64
        description: It stops at 100, so show "99+" then.
  HideMessagesRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seqs:
        type: array
        items:
          type: string
          format: uint64
        description: 1 to 100 sequence numbers.
  HideMessagesResponse:
    type: object
  Highlights:
    type: object
    properties:
      ranges:
        type: array
        items:
          $ref: '#/definitions/TextRange'
        description: |-
          The first 20 places, in order and without overlaps. Empty if the terms are
          only in the names of attachments.
    description: |-
      Highlights says where a search has found its terms in the text of a message.
      A client can mark these places without knowing the rules of the search.
  ImportFileRequest:
    type: object
    properties:
      uploadId:
        type: string
        description: From the response to the previous part. Empty for the first part.
      offset:
        type: string
        format: uint64
        description: The number of bytes in the earlier parts.
      data:
        type: string
        format: byte
        description: The next bytes, at most 256 KiB.
      name:
        type: string
        description: The first part describes the file, as in raftchat.v1.UploadFileRequest.
      sizeBytes:
        type: string
        format: uint64
        description: The size of the whole file.
      mediaType:
        type: string
        description: The node verifies it.
  ImportFileResponse:
    type: object
    properties:
      uploadId:
        type: string
        description: For the next part. Empty after the last one.
      attachment:
        $ref: '#/definitions/Attachment'
        description: The stored file, after the last part.
  ImportMessagesRequest:
    type: object
    properties:
      roomId:
        type: string
        description: |-
          An existing room of any kind except a thread. All its readers get the
          messages.
      roomKey:
        type: string
        description: Key of a room, which the first import creates as EnsureRoom does.
      roomName:
        type: string
        description: |-
          Name of a room, which the first import creates. The room is private, and
          its owner is the first of the members.
      sourceId:
        type: string
        description: |-
          The ID that the room with room_name or room_key has in its source, at most
          255 bytes. If it is set, later imports find the room by this ID, and not by
          the name or the key alone. That keeps different sources apart.
      public:
        type: boolean
        description: |-
          Lets each user read the messages for room_name, including everybody who
          registers later. A new room is then public, and without members its first
          sender owns it. A private room stays private.
      directUsers:
        type: array
        items:
          type: string
        description: |-
          The two users of a direct room, which is created if it is missing. The first
          of them counts as the one who has opened it.
      displayName:
        type: string
        description: Texts of a room that this call creates.
      topic:
        type: string
        description: At most 1,024 bytes.
      members:
        type: array
        items:
          type: string
        description: |-
          The users who could read the messages at their source. They join a public
          or private room until its first live message, unless they have had a role in
          it. So a second import brings nobody back who has left or was deleted.
          Senders do not become members.

          Each request with messages or members lists all members, here or in
          other_members. For room_key and room_name, it fails if a private room has a
          member or an invited user who is not listed, and if it would add messages to
          that room, or members to its history. Use room_id to accept the current
          readers. For a large room, compare them with ListMembers, and use room_id.
      otherMembers:
        type: array
        items:
          type: string
        description: |-
          The members that other requests add, if their display names do not fit into
          one request. Listing a user here adds nobody. List the users of memberships
          here too, if the check of members shall also protect the history from them.
      messages:
        type: array
        items:
          $ref: '#/definitions/ImportedMessage'
        description: |-
          Up to 1,000 messages. Times must not decrease within the room, or within a
          thread, which begins with its root message.
      displayNames:
        type: object
        additionalProperties:
          type: string
        description: |-
          Display names, by the user names in this request, for the accounts that the
          call creates.
      validateOnly:
        type: boolean
        description: |-
          Changes nothing. It checks each message, and compares it with the room and
          the messages that the room has, but not with the others in the request. It
          does not check that reply_to and thread_root exist, or count pins.
      confirmedUsers:
        type: array
        items:
          type: string
        description: |-
          Users of this request whose accounts are known to be theirs, although they
          have a password or come from another source.
      userSourceIds:
        type: object
        additionalProperties:
          type: string
        description: |-
          The IDs that users have in their source, by the user names in this request.
          Two sources may have different users with one name. So a user needs a
          confirmation if an earlier import has used the account with another ID, or
          if only one of the two imports has an ID. The cluster stores only a hash.
      details:
        $ref: '#/definitions/ImportedRoomDetails'
        description: |-
          The rest of a room that this call creates. With it, a room is created even
          without members and messages, and no sender becomes its owner. An existing
          room gains only keeps_versions and legal_hold, unless SetRecordKeeping was
          called for it after export_time.
      memberships:
        type: array
        items:
          $ref: '#/definitions/ImportedMembership'
        description: |-
          Up to 1,000 memberships, which are added after the messages of the request.
          Unlike members, they have roles and read markers. Import bans before the
          messages of the room, and the others after them, in place of members.
      users:
        type: array
        items:
          $ref: '#/definitions/ImportedUser'
        description: |-
          Up to 1,000 users, in a request without a room. Their accounts are created
          unless they exist. An existing account only gets the blocks.
      exportTime:
        type: string
        format: date-time
        description: |-
          When the export was made from which the request comes; otherwise not set. A
          room or an account that was deleted after an import stops the export that
          has brought it, and all older ones. A newer export creates it anew. A public
          room of an export can take the name of a deleted one.
    description: |-
      ImportMessagesRequest may have up to 4 MiB, or 1 MiB with a host key. It
      needs exactly one of room_id, room_key, room_name, direct_users and users.
  ImportMessagesResponse:
    type: object
    properties:
      roomId:
        type: string
        description: |-
          Empty if the room was deleted. With validate_only, it is set only if the
          request names an existing private room, and has no content and no details.
      added:
        type: integer
        format: int32
        description: Number of messages or users that the call has added, or would
          add.
      existing:
        type: integer
        format: int32
        description: |-
          Number of messages whose IDs the room had already, or of users with an
          account. After a retry, they include those that the first attempt has added.
      notes:
        type: array
        items:
          $ref: '#/definitions/ImportNote'
        description: Notes about what was changed or skipped, in the order of the
          request.
      newIndexes:
        type: array
        items:
          type: integer
          format: int32
        description: |-
          With validate_only, the indexes of the messages or users that the call would
          add. Only their files need an upload.
      newRoom:
        type: boolean
        description: With validate_only, whether the room is missing, and was not
          deleted.
  ImportNote:
    type: object
    properties:
      index:
        type: integer
        format: int32
        description: |-
          Index of the message or the user in the request. The memberships count
          after the messages.
      kind:
        $ref: '#/definitions/ImportNoteKind'
        description: Whether the message was imported.
      text:
        type: string
        description: Names the field, what has happened, and the next step.
    description: ImportNote says why a message was not imported as it is.
  ImportNoteKind:
    type: string
    enum:
      - IMPORT_NOTE_KIND_UNSPECIFIED
      - IMPORT_NOTE_KIND_CLEANED
      - IMPORT_NOTE_KIND_EMPTY
      - IMPORT_NOTE_KIND_REJECTED
    default: IMPORT_NOTE_KIND_UNSPECIFIED
    description: |-
      ImportNoteKind says what has happened to a message with a note.

       - IMPORT_NOTE_KIND_CLEANED: The message is imported without a part, such as control characters.
       - IMPORT_NOTE_KIND_EMPTY: The message is skipped because it has no content.
       - IMPORT_NOTE_KIND_REJECTED: The message is skipped because of an error, so its content is missing.
  ImportedMembership:
    type: object
    properties:
      user:
        type: string
        description: The name of the user.
      role:
        $ref: '#/definitions/MemberRole'
        description: |-
          BANNED, or a role from INVITED to OWNER. In a direct room, it is MEMBER. It
          is not set with thread_root, and may be omitted with hidden or mute.
      restrictedBy:
        $ref: '#/definitions/MemberRole'
        description: |-
          For BANNED and READER, the lowest role that may lift the restriction:
          MODERATOR or OWNER. NOBODY and UNSPECIFIED leave that to operators.
      inviter:
        type: string
        description: |-
          For INVITED, the member who has invited the user. Without one who may
          invite, the invitation is skipped.
      threadRoot:
        type: string
        description: The ID of the message whose thread the user follows.
      firstVisible:
        type: string
        description: |-
          The ID of the first message since the user has joined; see
          raftchat.v1.Rules.hide_history. Empty means the first of the room. If the
          room has no such message, the user joins after the last one.
      firstVisibleTime:
        type: string
        format: date-time
        description: The time of first_visible. It helps if that message expires meanwhile.
      firstUnread:
        type: string
        description: |-
          The ID of the first message of the room or thread that the user has not
          read. If there is no such message, the user has read all.
      notificationSettings:
        $ref: '#/definitions/NotificationSettings'
        description: Not set for the default settings.
      archived:
        type: boolean
        description: Whether the user has archived the room.
      hidden:
        type: array
        items:
          type: string
        description: |-
          The IDs of up to 1,000 messages of the room or its threads that the user
          has hidden.
      mute:
        $ref: '#/definitions/Restriction'
        description: |-
          The user's mute in the room, in a membership without a role. Only end_time,
          reason, create_time, moderator and restricted_by count, and the reason of a
          deleted moderator is dropped. It also applies to a room with new messages.
      ban:
        $ref: '#/definitions/Restriction'
        description: The end and the reason of the role BANNED, as for mute.
    description: |-
      ImportedMembership is the role of a user in a room, or the state of a member
      who follows one of its threads. It applies only once, and only until the room
      has a message that was not imported. So a second import undoes no removal, no
      new role and no read marker.
  ImportedMessage:
    type: object
    properties:
      id:
        type: string
        description: |-
          Any text that identifies the message among those of its room and the
          threads of this room. Required. The cluster stores only a hash.
      sender:
        type: string
        description: The name of the sender. Empty only with system or deleted.
      createTime:
        type: string
        format: date-time
        description: Required. It must be after 1970, and not in the future.
      updateTime:
        type: string
        format: date-time
        description: Time of the last edit, if there was one. The text is the last
          version.
      replyTo:
        type: string
        description: |-
          ID of an earlier message in the same room or thread that this one quotes.
          If there is no such message, this one is added without the quote.
      threadRoot:
        type: string
        description: |-
          ID of the earlier message in whose thread this one is a reply. If there is
          no such message, this one is added to the room itself. Nobody follows an
          imported thread, unless a membership says so.
      reactions:
        type: array
        items:
          $ref: '#/definitions/ImportedReaction'
        description: |-
          Up to 32 reactions, 8 of one user, and 1,000 of all users together. Further
          reactions are omitted.
      text:
        type: string
        description: |-
          The fields below have the limits of raftchat.v1.SendRequest. Mentions of
          users without an account are omitted.
      mentions:
        type: array
        items:
          type: string
        description: At most 50 names.
      attachments:
        type: array
        items:
          $ref: '#/definitions/Attachment'
        description: At most 10. Stored files come from ImportFile, and need a sender.
      data:
        type: string
        description: Custom data, at most 4,096 bytes.
      type:
        type: string
        description: See raftchat.v1.Message.type.
      pinned:
        type: boolean
        description: Pins the message, unless its room or thread has 100 pins.
      system:
        type: boolean
        description: The message is from the application, as after Post without a
          sender.
      mentionsEveryone:
        type: boolean
        description: Whether the message mentions all members.
      silent:
        type: boolean
        description: Whether the message does not count as unread.
      choices:
        type: array
        items:
          type: string
        description: See raftchat.v1.Message.choices.
      requester:
        type: string
        description: |-
          The user on whose behalf a bot or the application has sent the message. The
          message is erased with that user.
      showsRequester:
        type: boolean
        description: Whether readers see the requester; see raftchat.v1.Message.requester.
      deleted:
        type: boolean
        description: |-
          The message was deleted or has expired, and only keeps its versions or the
          place of its thread. Without versions, it needs only id and create_time.
      versions:
        type: array
        items:
          $ref: '#/definitions/MessageVersion'
        description: |-
          The earlier versions, oldest first: at most 100 with 256 KiB, and one for the
          deletion. Successive versions name a file that they share by the same URI.
    description: ImportedMessage is a message of another chat.
  ImportedReaction:
    type: object
    properties:
      key:
        type: string
        description: An emoji, or a text of up to 32 bytes, such as ":parrot:".
      users:
        type: array
        items:
          type: string
        description: The names of the users.
    description: ImportedReaction lists the users who have the same reaction to a
      message.
  ImportedRoomDetails:
    type: object
    properties:
      rules:
        $ref: '#/definitions/Rules'
        description: Not set for the default rules.
      avatarUri:
        type: string
        description: An address, or a file from ImportFile.
      avatarFromHost:
        type: boolean
        description: Whether the application supplies the avatar.
      data:
        type: string
        description: At most 4,096 bytes.
      createTime:
        type: string
        format: date-time
        description: If it is not set, the room is as old as its first message.
      hidesAudience:
        type: boolean
        description: |-
          Makes the room hide its audience, whatever its size and its rules are; see
          raftchat.v1.Room.hides_audience.
      archived:
        type: boolean
        description: |-
          Archives the room for its members, as EnsureRoomRequest.archived does, unless
          a membership says otherwise.
      keepsVersions:
        type: boolean
        description: See AdminService.SetRecordKeeping.
      legalHold:
        type: boolean
        description: It implies keeps_versions.
      deleteAfter:
        type: string
        description: |-
          See EnsureRoomRequest.delete_after. It needs room_key, and counts from the
          import.
    description: ImportedRoomDetails has the fields of raftchat.v1.Room with the same
      names.
  ImportedUser:
    type: object
    properties:
      name:
        type: string
        description: The name of the user.
      sourceId:
        type: string
        description: As in ImportMessagesRequest.user_source_ids.
      deleted:
        type: boolean
        description: |-
          The account was deleted at the source, but its messages remain. The name
          only stands for it in imports, and the other fields have no effect.
      kind:
        $ref: '#/definitions/AccountKind'
        description: UNSPECIFIED means PERSON.
      hostBot:
        type: boolean
        description: Whether a bot can send messages with a type; see AdminService.CreateAccount.
      disabled:
        type: boolean
        description: See ManagedAccount.disabled.
      displayName:
        type: string
        description: At most 256 bytes.
      displayNameFromHost:
        type: boolean
        description: Whether the application supplies the display name.
      avatarUri:
        type: string
        description: An address, or a file from ImportFile.
      avatarFromHost:
        type: boolean
        description: Whether the application supplies the avatar.
      data:
        type: string
        description: At most 4,096 bytes.
      privacy:
        $ref: '#/definitions/Privacy'
        description: Not set for the default settings.
      createTime:
        type: string
        format: date-time
        description: If it is not set, the account is new.
      loginTime:
        type: string
        format: date-time
        description: Not set before the first login.
      blocked:
        type: array
        items:
          type: string
        description: |-
          The names of up to 1,000 users whom the user blocks. Users without an
          account are skipped. Each block is applied only once.
      storageKey:
        type: string
        format: byte
        description: |-
          See raftchat.v1.GetOwnAccountResponse.storage_key. With it, the user can
          still read the drafts on their devices.
      mute:
        $ref: '#/definitions/Restriction'
        description: |-
          The user's mute everywhere; see ImportedMembership.mute. It also applies to
          an existing account, but only once.
      ban:
        $ref: '#/definitions/Restriction'
        description: The end and the reason of disabled.
    description: |-
      ImportedUser is an account of another cluster. Most fields are those of
      raftchat.v1.Account.
  JoinRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      name:
        type: string
        description: The name of a public room.
  JoinRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room after the call.
  LeaveRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
  LeaveRoomResponse:
    type: object
  ListBlockedAccountsRequest:
    type: object
  ListBlockedAccountsResponse:
    type: object
    properties:
      users:
        type: array
        items:
          type: string
        description: At most 1,000 names.
  ListLargestAccountsRequest:
    type: object
    properties:
      pageSize:
        type: integer
        format: int32
        description: The number of accounts, with the default and the maximum of other
          lists.
  ListLargestAccountsResponse:
    type: object
    properties:
      accounts:
        type: array
        items:
          $ref: '#/definitions/ManagedAccount'
        description: In the order that the method describes.
  ListMessagesRequest:
    type: object
    properties:
      target:
        $ref: '#/definitions/Target'
        description: The room, the direct room or the thread.
      pageSize:
        type: integer
        format: int32
        description: |-
          See ListAccountsRequest for page_size and page_token. A page also ends
          after 1 MiB of text.
      pageToken:
        type: string
      order:
        $ref: '#/definitions/Order'
        description: The default is newest first.
      afterSeq:
        type: string
        format: uint64
        description: |-
          Only messages with sequence numbers above after_seq and below before_seq. 0
          means no limit.
      beforeSeq:
        type: string
        format: uint64
        description: See after_seq.
      filter:
        $ref: '#/definitions/MessageFilter'
        description: The default is all messages.
  ListMessagesResponse:
    type: object
    properties:
      messages:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: In the order of the request.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
      quotedMessages:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: |-
          The messages to which messages of this page reply, if they are not on the
          page themselves. This list has at most 1 MiB of text, so some quoted
          messages may be missing.
  ListReactionsRequest:
    type: object
    properties:
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
  ListReactionsResponse:
    type: object
    properties:
      users:
        type: array
        items:
          $ref: '#/definitions/UserReactions'
        description: Oldest account first.
      nextPageToken:
        type: string
  ListReportsRequest:
    type: object
    properties:
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      resolved:
        type: boolean
        description: List the resolved reports instead of the open reports.
  ListReportsResponse:
    type: object
    properties:
      reports:
        type: array
        items:
          $ref: '#/definitions/ManagedReport'
        description: Oldest first.
      nextPageToken:
        type: string
  ListSavedMessagesRequest:
    type: object
    properties:
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
  ListSavedMessagesResponse:
    type: object
    properties:
      messages:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: Sorted by room.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
  ListSessionsRequest:
    type: object
  ListSessionsResponse:
    type: object
    properties:
      sessions:
        type: array
        items:
          $ref: '#/definitions/Session'
        description: At most 32.
  ListSinksRequest:
    type: object
  ListSinksResponse:
    type: object
    properties:
      sinks:
        type: array
        items:
          $ref: '#/definitions/Sink'
        description: All sinks whose positions the cluster stores.
  ListThreadsRequest:
    type: object
    properties:
      roomId:
        type: string
        description: |-
          The room whose threads are listed. With only_followed, it may be empty to
          list the threads of all rooms.
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      onlyFollowed:
        type: boolean
        description: List only the threads that the caller follows.
  ListThreadsResponse:
    type: object
    properties:
      threads:
        type: array
        items:
          $ref: '#/definitions/Room'
        description: In the order that the method describes.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
  LoginRequest:
    type: object
    properties:
      name:
        type: string
        description: The name of the account, in any case.
      password:
        type: string
        description: The current password of the account.
  LoginResponse:
    type: object
    properties:
      token:
        type: string
        description: |-
          The session token, for the metadata "authorization: Bearer TOKEN" of later
          calls. It must be kept secret.
      account:
        $ref: '#/definitions/Account'
        description: The account after the call.
      serverTime:
        type: string
        format: date-time
        description: |-
          The clock of the cluster, with which nodes compare the timestamps of
          operation IDs.
      replacedSession:
        type: boolean
        description: Whether the login has ended the session whose token the call
          had.
  LogoutRequest:
    type: object
    properties:
      operationId:
        type: string
      all:
        type: boolean
        description: End all sessions of the account, not only the session of the
          caller.
      sessionId:
        type: string
        description: |-
          End the session with this Session.id instead of the session of the caller.
          The call has no effect if that session has already ended. This field cannot
          be combined with all.
      pushToken:
        type: string
        description: |-
          Only for a user of the application: the push token of this device, which
          the logout removes, or empty if the device has none. If the field is not
          set, the logout removes the push tokens of all devices of the user.
  LogoutResponse:
    type: object
  ManagedAccount:
    type: object
    properties:
      account:
        $ref: '#/definitions/Account'
        description: With login_time and operator, and without privacy.
      disabled:
        type: boolean
        description: |-
          The account has no sessions, and its logins fail with ACCOUNT_DISABLED. Its
          data remains, but only its export has its avatar, its custom data and a
          display name that the user has chosen. Users' searches omit the account.
      storedBytes:
        type: string
        format: int64
        description: |-
          The bytes that count towards the quota; see
          raftchat.v1.Settings.quota_bytes.
      quotaBytes:
        type: string
        format: int64
        description: Set if the account has a quota of its own. 0 means no limit.
      fileBytes:
        type: string
        format: int64
        description: |-
          The last two fields again, for the files in the bucket; see
          raftchat.v1.Settings.file_quota_bytes.
      fileQuotaBytes:
        type: string
        format: int64
        description: As quota_bytes, for the files.
    description: ManagedAccount is an account as operators see it.
  ManagedReport:
    type: object
    properties:
      report:
        $ref: '#/definitions/Report'
        description: The complaint, with its copies of the messages.
      createTime:
        type: string
        format: date-time
        description: When the user has reported the message.
      room:
        $ref: '#/definitions/Room'
        description: |-
          The room of the message or, for a message in a thread, the room of the
          thread. A deleted room has delete_time, and keeps its names here.
      messageDeleted:
        type: boolean
        description: Whether the reported message is deleted or has expired by now.
      resolveTime:
        type: string
        format: date-time
        description: Not set for an open report.
      resolver:
        type: string
        description: |-
          The operator who has resolved the report. Empty if that caller had no
          account, or if the account was deleted.
      resolution:
        type: string
        description: The note of ResolveReport. At most 1,024 bytes.
    description: ManagedReport is a report as operators see it.
  MarkReadRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seq:
        type: string
        format: uint64
        description: |-
          The sequence number of the last message that the caller has read: 1 to
          Room.last_seq, or 0 in an empty room.
  MarkReadResponse:
    type: object
  Member:
    type: object
    properties:
      name:
        type: string
        description: Empty if the account is deleted.
      readSeq:
        type: string
        format: uint64
        description: |-
          The read marker of the member; see Room.read_seq. It is 0 if Privacy hides
          the marker, if the member blocks the caller, if the room hides its silent
          members from the caller, or if the account is deleted.
          A caller who hides read markers also gets 0 in the caller's own entry, and
          finds that marker in Room.read_seq.
      role:
        $ref: '#/definitions/MemberRole'
        description: What the user may do in the room.
    description: Member is a user in a room.
  MemberRole:
    type: string
    enum:
      - MEMBER_ROLE_UNSPECIFIED
      - MEMBER_ROLE_BANNED
      - MEMBER_ROLE_NONE
      - MEMBER_ROLE_INVITED
      - MEMBER_ROLE_READER
      - MEMBER_ROLE_MEMBER
      - MEMBER_ROLE_MODERATOR
      - MEMBER_ROLE_OWNER
      - MEMBER_ROLE_NOBODY
    default: MEMBER_ROLE_UNSPECIFIED
    description: |-
      MemberRole is the role of a user in a room. Each role includes the
      permissions of the roles with lower numbers.

       - MEMBER_ROLE_BANNED: Cannot join or be invited.
       - MEMBER_ROLE_NONE: Neither a member nor invited. Can join a public room.
       - MEMBER_ROLE_INVITED: Can see the room, its owner and its moderators, and can join.
       - MEMBER_ROLE_READER: Can read.
       - MEMBER_ROLE_MEMBER: Can send messages and invite users.
       - MEMBER_ROLE_MODERATOR: Can change the room, and the roles of users below MODERATOR.
       - MEMBER_ROLE_OWNER: Can change the rules and all roles. A room has one owner. The exceptions
      are direct rooms, and rooms that nobody could inherit when the owner left.
      JoinRoom describes how the latter get a new owner.
       - MEMBER_ROLE_NOBODY: Only for Rules, where it forbids an action for everybody. The owner can
      still always update the room.
  Message:
    type: object
    properties:
      roomId:
        type: string
      seq:
        type: string
        format: uint64
        description: |-
          The sequence number of the message in its room. The numbers start at 1,
          have no gaps, and are the same on all nodes.
      sender:
        type: string
        description: |-
          The name of the sender. Empty if the account is deleted, and for a system
          message.
      text:
        type: string
        description: At most 16,384 bytes of UTF-8. It may be empty.
      createTime:
        type: string
        format: date-time
        description: |-
          The time by the clock of the cluster, which never goes back. Use seq to
          sort messages.
      revision:
        type: integer
        format: int64
        description: The number of edits.
      updateTime:
        type: string
        format: date-time
        description: The time of the last edit.
      deleteTime:
        type: string
        format: date-time
        description: |-
          Set for a deleted message, which has only room, number, sender, times and
          its thread.
      replyTo:
        type: string
        format: uint64
        description: |-
          The sequence number of the message in the same room that this message
          replies to, or 0.
      mentions:
        type: array
        items:
          type: string
        description: The names of the mentioned users.
      mentionsEveryone:
        type: boolean
        description: Whether the message mentions all members.
      silent:
        type: boolean
        description: Whether the message does not count as unread.
      attachments:
        type: array
        items:
          $ref: '#/definitions/Attachment'
        description: At most 10.
      data:
        type: string
        description: Custom data, which the cluster stores and does not interpret.
      reactions:
        type: array
        items:
          $ref: '#/definitions/Reaction'
        description: At most 32. ListReactions lists their users.
      pinTime:
        type: string
        format: date-time
        description: Set while the message is pinned.
      ownReactions:
        type: array
        items:
          type: string
        description: The reactions of the caller. Only set in responses, not in events.
      threadId:
        type: string
        description: |-
          The room ID of the thread of this message. Empty if nobody has replied in a
          thread.
      threadReplies:
        type: string
        format: uint64
        description: The number of messages in the thread that are not deleted.
      threadReplyTime:
        type: string
        format: date-time
        description: The time of the last message in the thread.
      type:
        type: string
        description: |-
          How to show data, such as "order". Only the application and its bots send
          or edit a message with a type, so users cannot forge it. A client that does
          not know the type shows the text.
      system:
        type: boolean
        description: Whether the application has posted the message without a sender.
      streamState:
        $ref: '#/definitions/StreamState'
        description: Whether the text is still growing, or why it has ended early.
      choices:
        type: array
        items:
          type: string
        description: |-
          Labels that clients offer as buttons. A click sends the label as an
          ordinary message whose reply_to is this message.
      requester:
        type: string
        description: |-
          The user whom a bot or the application answers with this message. The
          message counts towards the quota of that user, who can delete it, and is
          erased with that user. The field is only set in a reply to that user, and
          in that user's direct room with the sender. The user cannot delete a
          message with a type or without a sender.
      senderProfile:
        $ref: '#/definitions/Profile'
        description: |-
          The current profile of the sender. Not set for a deleted account or a system
          message, nor in exports, reports and the events of sinks.
      mentionProfiles:
        type: array
        items:
          $ref: '#/definitions/Profile'
        description: |-
          The current profiles of the first 8 mentioned users, without pictures. Not
          set in exports, reports and the events of sinks.
      keepsReadMarker:
        type: boolean
        description: |-
          Whether the message does not show that its sender has read the earlier ones;
          see SendRequest.seen_seq. It never counts as unread for its sender.
    description: Message is a message in a room.
  MessageFilter:
    type: string
    enum:
      - MESSAGE_FILTER_UNSPECIFIED
      - MESSAGE_FILTER_PINNED
      - MESSAGE_FILTER_FILES
      - MESSAGE_FILTER_MENTIONS
    default: MESSAGE_FILTER_UNSPECIFIED
    description: |-
      MessageFilter selects the messages of a room that ListMessages returns.

       - MESSAGE_FILTER_UNSPECIFIED: All messages.
       - MESSAGE_FILTER_PINNED: Pinned messages, of which a room has at most 100.
       - MESSAGE_FILTER_FILES: Messages with attachments other than link previews.
       - MESSAGE_FILTER_MENTIONS: Messages that mention the caller by name. A mention of everyone does not
      count.
  MessageId:
    type: object
    properties:
      roomId:
        type: string
      seq:
        type: string
        format: uint64
    description: MessageId identifies a message.
  MessageVersion:
    type: object
    properties:
      text:
        type: string
        description: At most 16 KiB.
      mentions:
        type: array
        items:
          type: string
        description: The names of the mentioned users.
      mentionsEveryone:
        type: boolean
        description: Whether the version mentions all members.
      attachments:
        type: array
        items:
          $ref: '#/definitions/Attachment'
        description: ReadFile returns the stored files.
      data:
        type: string
        description: Custom data.
      type:
        type: string
        description: See raftchat.v1.Message.type.
      choices:
        type: array
        items:
          type: string
        description: See raftchat.v1.Message.choices.
      replyTo:
        type: string
        format: uint64
        description: |-
          The number of the quoted message. An import takes ImportedMessage.reply_to
          instead.
      createTime:
        type: string
        format: date-time
        description: When the message was sent, or got this content by an edit.
      replaceTime:
        type: string
        format: date-time
        description: When the message was edited or deleted.
      editor:
        type: string
        description: |-
          The user who has edited or deleted the message. Empty if that caller had no
          account, or if the account was deleted.
      byApplication:
        type: boolean
        description: Whether the application has made the change, perhaps in the name
          of editor.
      deleted:
        type: boolean
        description: Whether the change was a deletion.
    description: |-
      MessageVersion is the content that an edit or a deletion has replaced. The
      fields up to reply_to are those of raftchat.v1.Message.
  NotificationLevel:
    type: string
    enum:
      - NOTIFICATION_LEVEL_UNSPECIFIED
      - NOTIFICATION_LEVEL_ALL
      - NOTIFICATION_LEVEL_MENTIONS
      - NOTIFICATION_LEVEL_NONE
    default: NOTIFICATION_LEVEL_UNSPECIFIED
    description: |-
      NotificationLevel selects the messages that notify a user.

       - NOTIFICATION_LEVEL_UNSPECIFIED: The default. It acts like ALL in threads and in rooms of up to 100 members,
      and like MENTIONS in larger rooms.
       - NOTIFICATION_LEVEL_ALL: All messages that are not silent. In rooms of more than 1,000 members, it
      acts like MENTIONS.
       - NOTIFICATION_LEVEL_MENTIONS: Messages that mention the user or everyone.
       - NOTIFICATION_LEVEL_NONE: No message. For a thread, it means that the user does not follow the
      thread.
  NotificationSettings:
    type: object
    properties:
      level:
        $ref: '#/definitions/NotificationLevel'
        description: Selects the messages that notify the user.
      muteEndTime:
        type: string
        format: date-time
        description: Until this time, no message notifies the user.
      markedUnread:
        type: boolean
        description: |-
          The user has marked the room as unread. MarkRead and a message of the user
          clear the mark.
      favorite:
        type: boolean
        description: Clients show the room before others.
    description: |-
      NotificationSettings determine which messages of a room notify one user. They
      do not change the unread counts. A thread has settings of its own. But while
      its room is muted, by mute_end_time or by the level NONE, so is the thread.
  OpenDirectRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      name:
        type: string
        description: The name of the other user.
  OpenDirectRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room after the call.
  OperationOutcome:
    type: string
    enum:
      - OPERATION_OUTCOME_UNSPECIFIED
      - OPERATION_OUTCOME_OPEN
      - OPERATION_OUTCOME_DONE
      - OPERATION_OUTCOME_CANCELED
      - OPERATION_OUTCOME_FORGOTTEN
    default: OPERATION_OUTCOME_UNSPECIFIED
    description: |-
      OperationOutcome says what has become of the calls with an operation ID.

       - OPERATION_OUTCOME_OPEN: No call has taken effect so far, but one still can.
       - OPERATION_OUTCOME_DONE: A call has taken effect.
       - OPERATION_OUTCOME_CANCELED: No call has taken effect, and none will.
       - OPERATION_OUTCOME_FORGOTTEN: The ID is more than 24 hours old, and the cluster no longer knows its outcome.
      No further call will take effect.
  Order:
    type: string
    enum:
      - ORDER_UNSPECIFIED
      - ORDER_NEWEST_FIRST
      - ORDER_OLDEST_FIRST
    default: ORDER_UNSPECIFIED
    description: |-
      Order is the order of listed messages.

       - ORDER_UNSPECIFIED: The same as ORDER_NEWEST_FIRST.
       - ORDER_NEWEST_FIRST: From the highest sequence number down.
       - ORDER_OLDEST_FIRST: From the lowest sequence number up.
  PinMessageRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      remove:
        type: boolean
        description: Remove the pin instead.
  PinMessageResponse:
    type: object
  PostRequest:
    type: object
    properties:
      operationId:
        type: string
      message:
        $ref: '#/definitions/SendRequest'
        description: |-
          Its target is not a user, and its own operation_id must be empty. A
          thread_root starts the thread if necessary.
      sender:
        type: string
        description: |-
          The user in whose name the message is sent, and whose read marker moves to
          it. Empty sends a message with raftchat.v1.Message.system.
  PostResponse:
    type: object
    properties:
      receipt:
        $ref: '#/definitions/Receipt'
        description: The place and the time of the message.
  Presence:
    type: object
    properties:
      user:
        type: string
        description: As in Account.name.
      state:
        $ref: '#/definitions/PresenceState'
        description: Whether the user is connected.
      lastActivityTime:
        type: string
        format: date-time
        description: |-
          When the user was last online. Nodes do not store this time, so a node that
          has started since then reports the time of the last login instead. Only set
          for OFFLINE and AWAY, and not before the first login.
    description: |-
      Presence says whether a user has an EventService.Subscribe stream on any
      node. A new stream counts within a second.

      A client that reconnects should not appear offline, so a stream still counts
      for a while after its end:

        - for 2 seconds if the client has ended the stream,
        - for 10 to 25 seconds if the node stops, fails or becomes unreachable, so
          that the client can resume on another node,
        - until the connection times out if the device has lost its network.
  PresenceState:
    type: string
    enum:
      - PRESENCE_STATE_UNSPECIFIED
      - PRESENCE_STATE_OFFLINE
      - PRESENCE_STATE_AWAY
      - PRESENCE_STATE_ONLINE
    default: PRESENCE_STATE_UNSPECIFIED
    description: |-
      PresenceState says whether a user is connected.

       - PRESENCE_STATE_UNSPECIFIED: The user does not exist, or the caller may not see the presence: the caller
      is a stranger (see Account), one of the two users has set
      Privacy.hide_presence, the user blocks the caller, or the application
      rejects it.
       - PRESENCE_STATE_OFFLINE: The user has no stream.
       - PRESENCE_STATE_AWAY: All streams of the user have SubscribeRequest.away.
       - PRESENCE_STATE_ONLINE: The user has a stream without SubscribeRequest.away.
  Privacy:
    type: object
    properties:
      hidePresence:
        type: boolean
        description: |-
          Other users do not see when this user is online. In return, this user does
          not see the presence of others.
      hideReadMarkers:
        type: boolean
        description: |-
          Other users do not see how far this user has read. In return, this user
          does not see the read markers of others.
      rejectNewContacts:
        type: boolean
        description: |-
          Only users who already have a direct room with this user can send direct
          messages or invitations to this user.
    description: Privacy contains the privacy settings of an account.
  Profile:
    type: object
    properties:
      name:
        type: string
        description: Identifies the user.
      displayName:
        type: string
        description: The name for display, such as "Alice Smith", or empty.
      avatarUri:
        type: string
        description: The address of a picture, or empty.
      kind:
        $ref: '#/definitions/AccountKind'
        description: Whether the user is a person, a guest or a bot.
      nameIsId:
        type: boolean
        description: Whether name is an ID from the application, which clients do
          not show.
      avatarFromHost:
        type: boolean
        description: Whether the application supplies avatar_uri.
    description: |-
      Profile has what a client needs to show a user beside a message. Its fields
      are those of Account with the same names.

      A profile is not stored with the message: the node reads it for the response
      or the event. Whoever may read the message gets it, even if the application
      denies that reader the account.
  ReactRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      key:
        type: string
        description: |-
          One emoji, or a reaction that the message already has. Only the application
          and imports can add another text, such as ":shipit:", of 1 to 32 bytes, not
          counting variation selectors. All encodings of an emoji are one reaction: the
          cluster cleans the key like a label, removes its spaces, converts it to
          NFC, and makes each emoji fully qualified (UTS 51). Responses have this
          form. A key without a visible character is INVALID.
      remove:
        type: boolean
        description: Remove the reaction instead.
      everybody:
        type: boolean
        description: |-
          With remove: remove the reaction of all users, which frees its place. Users
          can add it again afterwards.
  ReactResponse:
    type: object
    properties:
      message:
        $ref: '#/definitions/Message'
        description: The message after the call.
  Reaction:
    type: object
    properties:
      key:
        type: string
        description: See ReactRequest.key.
      count:
        type: string
        format: uint64
        description: The number of users, at least 1.
    description: Reaction counts the users with the same reaction to a message.
  ReadFileRequest:
    type: object
    properties:
      uri:
        type: string
        description: '"chat-file:ID".'
      offset:
        type: string
        format: uint64
        description: The number of bytes to skip, at most the size of the file.
  ReadFileResponse:
    type: object
    properties:
      attachment:
        $ref: '#/definitions/Attachment'
        description: The whole file, as its upload has described it.
      data:
        type: string
        format: byte
        description: The next 512 KiB, or less at the end of the file.
  ReadMessagesRequest:
    type: object
    properties:
      query:
        $ref: '#/definitions/ListMessagesRequest'
        description: Its target is not a user.
  ReadMessagesResponse:
    type: object
    properties:
      page:
        $ref: '#/definitions/ListMessagesResponse'
        description: One page of the messages.
  ReadVersionsRequest:
    type: object
    properties:
      roomId:
        type: string
        description: The room or thread of the message.
      seq:
        type: string
        format: uint64
        description: The number of the message.
  ReadVersionsResponse:
    type: object
    properties:
      versions:
        type: array
        items:
          $ref: '#/definitions/MessageVersion'
        description: All versions, oldest first, without the present content of the
          message.
  Receipt:
    type: object
    properties:
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      createTime:
        type: string
        format: date-time
        description: The Message.create_time.
      duplicate:
        type: boolean
        description: |-
          Whether an earlier call with the same operation ID sent the message. If so,
          the other fields describe the message of that call.
    description: Receipt describes a message that was sent.
  RegisterRequest:
    type: object
    properties:
      operationId:
        type: string
        description: |-
          Lets the cluster recognize a retry, so that the operation takes effect only
          once. This comment applies to operation_id in all requests.

          The ID is a ULID (26 characters), which the client creates once and uses
          for all retries. A UUID is INVALID. Case is ignored, and each account has
          its own IDs. The timestamp in the ULID may be up to 24 hours behind the
          clock of the cluster and up to five minutes ahead of it; see
          LoginResponse.server_time.

          A call that was rejected can be corrected and sent again with the same ID,
          unless the application has rejected it. If the ID is empty, the cluster
          does not detect retries.
      name:
        type: string
        description: 1 to 64 bytes; see Register.
      password:
        type: string
        description: At least 8 characters, and at most 1,024 bytes.
  RegisterResponse:
    type: object
    properties:
      account:
        $ref: '#/definitions/Account'
        description: The account after the call.
  ReleaseNameRequest:
    type: object
    properties:
      operationId:
        type: string
      name:
        type: string
        description: The former name of an account or a public room.
  ReleaseNameResponse:
    type: object
  RemoveMembersRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      members:
        type: array
        items:
          type: string
        description: At most 100 users.
  RemoveMembersResponse:
    type: object
  Report:
    type: object
    properties:
      id:
        type: string
        description: Identifies the report in raftchat.admin.v1.
      reporter:
        type: string
        description: Empty if the account was deleted.
      reason:
        type: string
        description: As the reporter has written it. At most 1,024 bytes.
      message:
        $ref: '#/definitions/Message'
        description: |-
          The message as it was at the time of the report, without mentions and
          reactions. If it was already deleted, it has its last content.
      context:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: |-
          Up to five messages before the reported message and five after it, oldest
          first, as far as the rules of the room let the reporter read them. Of their
          content, only the first 1,024 bytes of the text are copied.
      versions:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: |-
          The earlier contents of message that the reporter could have read, oldest
          first, if the room keeps versions. create_time is when each was written.
    description: |-
      Report is a complaint about a message. The cluster keeps it for 30 days.

      An author could otherwise remove the evidence, so a report has copies of the
      messages. The copies remain when the messages are edited, deleted or expire,
      and when their room is deleted.

      The erasure of an account removes what that account has written, with one
      exception: an open report keeps the name and the copies of the reported
      message's sender, until the report is resolved or expires.
  ReportMessageRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      reason:
        type: string
        description: At most 1,024 bytes. It may be empty.
      sender:
        type: string
        description: |-
          Instead of seq: report the newest message of this user among the last
          10,000 of the room. A caller who blocks the user cannot list that message.
  ReportMessageResponse:
    type: object
  ResolveReportRequest:
    type: object
    properties:
      operationId:
        type: string
      reportId:
        type: string
        description: The raftchat.v1.Report.id.
      resolution:
        type: string
        description: A note for other operators. At most 1,024 bytes.
      expected:
        $ref: '#/definitions/Expectation'
        description: |-
          If it is set, even without a field, the call fails with CHANGED_ELSEWHERE for a
          report that is already resolved.
  ResolveReportResponse:
    type: object
  Restriction:
    type: object
    properties:
      kind:
        $ref: '#/definitions/RestrictionKind'
        description: What the user cannot do.
      user:
        type: string
        description: The name of the restricted user.
      roomId:
        type: string
        description: Empty if the restriction applies everywhere.
      endTime:
        type: string
        format: date-time
        description: Not set if the restriction lasts until it is lifted.
      reason:
        type: string
        description: |-
          Plain text of at most 1,024 bytes, or empty. A user does not see the reason
          of a moderator whom that user blocks.
      createTime:
        type: string
        format: date-time
        description: |-
          Not set for a ban by SetRole, or for an account that UpdateAccount has
          disabled.
      moderator:
        type: string
        description: |-
          The user who has imposed the restriction. Empty for the application, and if
          the account is deleted. The restricted user does not learn this field or
          the next one.
      restrictedBy:
        $ref: '#/definitions/MemberRole'
        description: |-
          The lowest role that may lift the restriction: MODERATOR or OWNER, or
          NOBODY if only an operator may.
    description: |-
      Restriction is a mute or a ban of a user, in a room or everywhere. A user can
      have one of each kind in each place. Only that user, the room's moderators,
      operators and the application learn its reason.

      A restriction ends by the clock of the cluster, at the same moment on all
      nodes. It outlasts leaving the room, a restore, and an export with its
      import.
  RestrictionKind:
    type: string
    enum:
      - RESTRICTION_KIND_UNSPECIFIED
      - RESTRICTION_KIND_MUTE
      - RESTRICTION_KIND_BAN
    default: RESTRICTION_KIND_UNSPECIFIED
    description: |-
      RestrictionKind is the kind of a Restriction.

       - RESTRICTION_KIND_MUTE: The user keeps the role, but each call that other users would see fails
      with MUTED: messages, edits, reactions, pins, signals, invitations, changes
      of rooms and of other users' roles, and a new display name, avatar or data.
      The user can still read, join, leave, report and block, and can delete the
      user's own messages and reactions, but neither those of others nor a room.

      A mute in a room covers its threads. It also freezes the profile while the
      user is a member, or regardless of that if an operator has imposed it. A
      user who leaves and changes the profile cannot join again during the mute.
      A mute everywhere also prevents new rooms.
       - RESTRICTION_KIND_BAN: In a room, the role BANNED, which also removes the user's reactions and
      ends the invitations that the user has sent. Its end lets the user join
      again, but adds nobody. Everywhere, a disabled account, whose sessions end.
  Role:
    type: string
    enum:
      - ROLE_UNSPECIFIED
      - ROLE_OUTSIDE
      - ROLE_FOLLOWER
      - ROLE_CANDIDATE
      - ROLE_LEADER
      - ROLE_FAILED
    default: ROLE_UNSPECIFIED
    description: |-
      Role is the role of a node in its cluster.

       - ROLE_OUTSIDE: The node is not a member of the cluster, or not yet.
       - ROLE_FOLLOWER: The node follows a leader, or waits for one.
       - ROLE_CANDIDATE: The node has started an election.
       - ROLE_LEADER: The node writes the log, and sends it to the followers.
       - ROLE_FAILED: The node has failed and no longer serves clients.
  Room:
    type: object
    properties:
      id:
        type: string
        description: Unique in the cluster and never reused. Clients must not interpret
          it.
      kind:
        $ref: '#/definitions/RoomKind'
        description: It never changes.
      name:
        type: string
        description: |-
          The name of a public or private room. Two private rooms can have the same
          name.
      peer:
        type: string
        description: |-
          The name of the other user in a direct room. Empty if that account is
          deleted.
      createTime:
        type: string
        format: date-time
        description: When the room was created.
      members:
        type: string
        format: uint64
        description: |-
          The number of members. It is 0 for a thread. Above 1,000 members, events
          report only changes of 1 %; see RoomChanged.
      lastSeq:
        type: string
        format: uint64
        description: |-
          The sequence number of the last message, or 0 if there is none. The numbers
          have no gaps.
      readSeq:
        type: string
        format: uint64
        description: |-
          The read marker of the caller. Messages up to this sequence number count as
          read. Joining the room moves the marker to the last message, also in the
          threads of the room. So does sending a message; see SendRequest.seen_seq.
      unread:
        type: string
        format: uint64
        description: |-
          The number of unread messages. It stops at 100, so show "99+" then.

          A message is unread if it comes after read_seq. An earlier message becomes
          unread when an edit makes it mention the caller for the first time, until
          the caller calls MarkRead or sends a message. Messages that are silent,
          deleted, expired, hidden by the caller or from blocked users do not count.
          The node looks no further back than 10,000 such messages, or 10 MiB of
          messages if the caller blocks somebody.

          No event has the counts, so a client counts new messages in the same way.
          It calls GetRoom after an event that can change the counts in another way,
          such as an edit or a deletion. A message of the caller moves read_seq
          without the event marker_moved.
      topic:
        type: string
        description: What the room is about.
      avatarUri:
        type: string
        description: The address of a picture, or empty. At most 1,024 bytes.
      data:
        type: string
        description: |-
          Custom data, which the cluster stores and does not interpret. In a room
          with a key, only the application can change it.
      rules:
        $ref: '#/definitions/Rules'
        description: What the members may do.
      firstSeq:
        type: string
        format: uint64
        description: |-
          The sequence number of the oldest message that has not expired. It is 0 if
          no message has expired, and last_seq + 1 if no message is left. The event
          room_changed reports each expiry. Clients should discard older messages.
      deleteTime:
        type: string
        format: date-time
        description: |-
          Only set in an event, for a room that was deleted or a thread whose last
          message has expired.
      role:
        $ref: '#/definitions/MemberRole'
        description: The role of the caller.
      unreadMentions:
        type: string
        format: uint64
        description: |-
          The number of unread messages that mention the caller or everyone. It stops
          at 100.
      displayName:
        type: string
        description: |-
          The name for display, such as "Support Team". If it is empty, show name.
          But the name of a room with a key is that key, which is not meant for users,
          so show the names of other_members instead.
      lastMessage:
        $ref: '#/definitions/Message'
        description: |-
          The newest message that the caller can read. It may be a deleted message.
          Not set in events, if the room has no message, and if the last 100 messages
          or 128 KiB are all hidden or from blocked users.
      inviter:
        type: string
        description: The user who sent the open invitation. Only set if role is INVITED.
      threadRoot:
        $ref: '#/definitions/MessageId'
        description: The message to which a thread belongs.
      notificationSettings:
        $ref: '#/definitions/NotificationSettings'
        description: |-
          The settings of the caller. Not set or empty for the default settings. Not
          set in events.
      key:
        type: string
        description: |-
          The key that the application has given this private room, such as
          "order:4711". Empty for the rooms of users, who cannot set it. A room with
          a key has no owner, stays when its members leave, and has the key as its
          name.
      archived:
        type: boolean
        description: |-
          The caller has this room, or the parent of this thread, in the archive; see
          RoomService.ArchiveRoom. Not set in events.
      otherMembers:
        type: array
        items:
          type: string
        description: |-
          The other members of a room with a key, if it has at most five members. So
          a list can show the buyer's name beside each of a seller's orders, without
          a call for each room. It omits the members whom the room hides from the
          caller. Not set in events.
      avatarFromHost:
        type: boolean
        description: |-
          Whether the application supplies avatar_uri. Members then cannot change it,
          and a client may load it from another server.
      hidesAudience:
        type: boolean
        description: |-
          Whether the room has ever had more than 100 members, or a Rules.send above
          MEMBER. RoomService.ListMembers says whom such a room hides, and from whom.
      keepsVersions:
        type: boolean
        description: |-
          Whether the room and its threads keep what edits and deletions replace. Only
          the application can read these versions, so tell the user. The owner can then
          neither delete the room nor change its retention. Not set for a thread.
      legalHold:
        type: boolean
        description: |-
          See raftchat.admin.v1.AdminService.SetRecordKeeping. Only set for operators
          and the application.
      hasVersions:
        type: boolean
        description: |-
          Whether the room keeps no versions any more, but still has some. Only set in
          the lists of operators.
      restriction:
        $ref: '#/definitions/Restriction'
        description: |-
          The caller's ban from the room, or else the caller's mute in it or in the
          parent of this thread. Not set in events, or for a ban by SetRole. See
          Account.restriction for a mute that applies everywhere.
      deleteAfter:
        type: string
        description: |-
          The time after its last message at which the cluster deletes the room; see
          raftchat.admin.v1.EnsureRoomRequest.delete_after. Not set for a room that
          stays, or for a thread.
    description: Room is a conversation.
  RoomKind:
    type: string
    enum:
      - ROOM_KIND_UNSPECIFIED
      - ROOM_KIND_DIRECT
      - ROOM_KIND_PUBLIC
      - ROOM_KIND_PRIVATE
      - ROOM_KIND_THREAD
    default: ROOM_KIND_UNSPECIFIED
    description: |-
      RoomKind says who can be a member of a room.

       - ROOM_KIND_DIRECT: The two users who share the room.
       - ROOM_KIND_PUBLIC: All users who join the room.
       - ROOM_KIND_PRIVATE: The users who accept an invitation. For all others, the room does not
      exist.
       - ROOM_KIND_THREAD: A room for the replies to one message, the root, in another room, the
      parent. A thread has its own sequence numbers, read markers and unread
      counts, and shares the members, roles and rules of the parent. Methods that
      change members, roles or rules fail with NO_SUCH_ROOM for the ID of a
      thread.

      All members can read a thread, but only its followers receive its events
      and have unread messages. The author of the root message, the authors of
      replies and mentioned members follow automatically, and a mention makes a
      former follower follow again. Both users of a direct room follow its threads
      until they stop. The caller follows a thread unless its notification level is
      NONE.

      A user stops following a thread after beginning to follow 1,000 newer
      threads. Other users must not be able to displace the threads that a user
      has chosen. So threads that a user follows only because of other users have
      a separate limit of 1,000, until the user replies, calls MarkRead or
      changes the settings of the thread.

      A user who leaves the parent loses its threads, without an event for each
      thread. The user follows these threads again after joining again.
  RoomSample:
    type: object
    properties:
      count:
        type: integer
        format: int64
        description: The number of all these rooms.
      names:
        type: array
        items:
          type: string
        description: At most five.
    description: RoomSample counts rooms, and names the first ones.
  Rules:
    type: object
    properties:
      send:
        $ref: '#/definitions/MemberRole'
        description: Send messages. The default is MEMBER.
      invite:
        $ref: '#/definitions/MemberRole'
        description: Invite users. The default is MEMBER.
      update:
        $ref: '#/definitions/MemberRole'
        description: |-
          Change the name, display name, topic, avatar and data of the room. The
          default is MODERATOR.
      react:
        $ref: '#/definitions/MemberRole'
        description: React to messages. The default is READER.
      mentionEveryone:
        $ref: '#/definitions/MemberRole'
        description: Mention all members. The default is MODERATOR.
      pin:
        $ref: '#/definitions/MemberRole'
        description: Pin messages. The default is MODERATOR.
      slowMode:
        type: string
        description: |-
          The minimum time between two messages of a member below MODERATOR, in the
          room and its threads together. At most 6 hours. It does not apply to the
          bots of the application.
      hideHistory:
        type: boolean
        description: |-
          Members cannot read the messages that were sent before they last joined, or
          the threads of these messages.

          Turning the rule on or off also affects the existing members, so clients
          should then list the messages again. It also means that a member who
          inherits the room can reveal its history.
      retention:
        type: string
        description: |-
          The age at which messages are removed, at least one minute. 0 keeps
          messages forever. If the field is not set, Settings.retention applies.
          Settings.retention is also the upper limit: a longer value or 0 is stored,
          but takes effect only while Settings.longer_retention_allowed is set.

          The removal can be late by a minute, or by a sixtieth of the retention if
          that is longer. If millions of messages or threads expire together, it
          takes some minutes more.
      threadReply:
        $ref: '#/definitions/MemberRole'
        description: |-
          Send messages to the threads of the room. The default is the same role as
          for send.
      guestsAllowed:
        type: boolean
        description: Guests can join this public room without an invitation.
      setSlowMode:
        $ref: '#/definitions/MemberRole'
        description: |-
          Change slow_mode, with an UpdateRoomRequest that has only this rule in its
          rules_mask and changes nothing else. The default is MODERATOR, but NOBODY
          in a room with a key. The owner always may.
    description: |-
      Rules contains the lowest role that each action in a room needs. READER,
      MEMBER, MODERATOR, OWNER and NOBODY are allowed, and UNSPECIFIED stands for
      the default.
  SaveMessageRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      remove:
        type: boolean
        description: Remove the message from the list instead.
  SaveMessageResponse:
    type: object
  SearchMessagesRequest:
    type: object
    properties:
      target:
        $ref: '#/definitions/Target'
        description: |-
          Restricts the search to a room with its threads, or to one thread. If it is
          not set, the search covers all rooms of the caller.
      words:
        type: string
        description: |-
          Up to 16 terms, separated by spaces, and at most 256 bytes. Each term must
          occur in the text or in the name of an attachment. If there is no term, all
          messages match. Punctuation alone is INVALID.

          The search ignores case, accents, optional vowel marks, the width of
          characters, invisible characters, and variants of emoji such as skin tones:
          `lodz` finds "Łódź". Marks that make another letter count, as in й and ぎ.

          A term finds the words that begin with it: `deploy` and `deploy*` find
          "deployment". In Arabic, Hebrew, Korean and scripts without spaces, such as
          Chinese, Japanese and Thai, it may also begin inside a word. Each emoji is
          one word, with or without U+FE0F. The words of one term must follow each
          other, as in `example.com`. A term in double quotes can contain spaces, and
          finds only whole words, except in Korean and scripts without spaces.

          Punctuation only separates words. But a term with a symbol, such as `C++`
          and `5%`, or with a sign at its edge, such as `.NET` and `-5`, must occur
          with all its signs.
      sender:
        type: string
        description: |-
          The name of the sender. Empty for all senders. A name without an account
          has no results.
      startTime:
        type: string
        format: date-time
        description: Only messages whose create_time is this time or later.
      endTime:
        type: string
        format: date-time
        description: Only messages whose create_time is before this time.
      pageSize:
        type: integer
        format: int32
        description: See ListAccountsRequest. A page also ends after 1 MiB of text.
      pageToken:
        type: string
        description: |-
          The next_page_token of the previous page of the same search. It is valid on
          all nodes.
  SearchMessagesResponse:
    type: object
    properties:
      messages:
        type: array
        items:
          $ref: '#/definitions/Message'
        description: |-
          A reply in a thread has the room_id of the thread. RoomService.GetRoom for
          that ID names the root message in Room.thread_root.
      nextPageToken:
        type: string
        description: |-
          The page_token of the next page. Empty only on the last page. A page may be
          short or empty although more pages follow.
      highlights:
        type: array
        items:
          $ref: '#/definitions/Highlights'
        description: One entry for each message, in the same order.
  SearchRoomsRequest:
    type: object
    properties:
      pattern:
        type: string
        description: See ListAccountsRequest.
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
  SearchRoomsResponse:
    type: object
    properties:
      rooms:
        type: array
        items:
          $ref: '#/definitions/Room'
        description: If the caller is not a member of a room, read_seq and unread
          are 0.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
  SendRequest:
    type: object
    properties:
      operationId:
        type: string
      target:
        $ref: '#/definitions/Target'
        description: The room, the direct room or the thread.
      text:
        type: string
        description: |-
          1 to 16,384 bytes of UTF-8, after the cleaning that AccountService
          describes. It may be empty if there are attachments or data.
      replyTo:
        type: string
        format: uint64
        description: |-
          The sequence number of a message in the same room that this message replies
          to.

          The reply of a bot to a user is erased with that user, and fails with
          NO_SUCH_USER if the user is deleted. The user pays for up to 4 replies
          within an hour of the message, each with up to 10 MiB of files; see
          Message.requester. The bot pays for the rest, with the quota of a user. It
          pays for all if it has a quota of its own, or if the user has left or
          blocks it. The call fails with QUOTA_EXCEEDED if the payer has no space.
      mentions:
        type: array
        items:
          type: string
        description: |-
          The names of the users whom the message mentions, at most 50. The cluster
          does not extract them from the text. It drops the names of users who do not
          exist, cannot read the room, block the caller, or are hidden from the caller
          (see RoomService.ListMembers), and strings that cannot be a name.
      mentionsEveryone:
        type: boolean
        description: Mention all members. Rules.mention_everyone says who may do this.
      silent:
        type: boolean
        description: |-
          Keeps the message from counting as unread, for notices such as "a new build
          is available".
      attachments:
        type: array
        items:
          $ref: '#/definitions/Attachment'
        description: At most 10.
      data:
        type: string
        description: Custom data, at most 4,096 bytes.
      type:
        type: string
        description: |-
          See Message.type. At most 64 ASCII characters without spaces. A message
          with a type needs a text. The call fails with NOT_ALLOWED unless the caller
          is a bot, or the application acts as the caller.
      stream:
        type: boolean
        description: |-
          Begins a message with STREAM_STATE_OPEN, which AppendMessage continues. Its
          text may be empty. The call fails with NOT_ALLOWED unless the caller is a
          bot, or the application acts as the caller. It fails with LIMIT if the
          sender has 1,000 open messages in this room or thread.

          The writer counts the bytes of the text, so the cluster stores this text
          exactly as it is. The text is not cleaned, and has the rules of
          AppendMessageRequest.text instead. The application (Options.BeforeCommit in
          Go) sees it and can reject the message, but cannot change the text. So the
          first append always has the size of this text as its offset.
      choices:
        type: array
        items:
          type: string
        description: |-
          See Message.choices. At most 10 labels of 1 to 80 bytes, after the cleaning
          that AccountService describes. Callers who can set stream can set them.
      seenSeq:
        type: string
        format: uint64
        description: |-
          The last message of the target that the sender has seen, or 0 for none. The
          read marker of the sender then moves only that far, so messages that have
          arrived meanwhile stay unread. Without the field, and below feature level 4,
          the marker moves to the new message. A retry may have another value.
  SendResponse:
    type: object
    properties:
      receipt:
        $ref: '#/definitions/Receipt'
        description: The place and the time of the message.
  SendSignalRequest:
    type: object
    properties:
      target:
        $ref: '#/definitions/Target'
        description: The room, the direct room or the thread.
      name:
        type: string
        description: |-
          "typing", or a name that the clients agree on: 1 to 32 of the characters
          a-z, 0-9, ".", "_" and "-". Clients send "typing" every 3 seconds while the
          user writes. Receivers show it for 6 seconds, or until a message of the
          user arrives.
      data:
        type: string
        format: byte
        description: At most 1,024 bytes, which the cluster does not interpret.
  SendSignalResponse:
    type: object
  Server:
    type: object
    properties:
      id:
        type: string
        description: The node ID.
      address:
        type: string
        description: The host:port or the URL at which other nodes reach the server,
          or empty.
      voter:
        type: boolean
        description: Whether the server counts towards the quorum.
      alive:
        type: boolean
        description: |-
          Whether the server is up. The nodes learn this through gossip, so the value
          can be some seconds old.
    description: Server is a server of the raft configuration.
  Session:
    type: object
    properties:
      id:
        type: string
        description: |-
          Identifies the session for Logout. Clients must not interpret the ID. It is
          not secret.
      createTime:
        type: string
        format: date-time
        description: The time of the login.
      label:
        type: string
        description: A description of the device, from UpdateSession.
      current:
        type: boolean
        description: Whether this is the session of the caller.
    description: Session is one login of a user.
  SetRecordKeepingRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      keepVersions:
        type: boolean
        description: False keeps no further versions. The existing ones stay.
      legalHold:
        type: boolean
        description: True also sets keep_versions, which stays set after the hold.
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
    description: SetRecordKeepingRequest changes only the fields that are set.
  SetRecordKeepingResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room after the call, without the fields that depend on a
          user.
  Settings:
    type: object
    properties:
      editWindow:
        type: string
        description: |-
          How long after sending a message its author can edit it. The default is 24
          hours.
      deleteWindow:
        type: string
        description: |-
          How long after sending a message its author can delete it. Moderators and
          owners have no such limit. The default is 0.
      retention:
        type: string
        description: |-
          The age at which messages are removed, in all rooms and threads. A room can
          have a shorter Rules.retention, and a longer one only with
          longer_retention_allowed. The default is 0.
      guestsAllowed:
        type: boolean
        description: |-
          Whether CreateGuest creates accounts. Existing guests remain if it is
          turned off.
      registrationClosed:
        type: boolean
        description: |-
          Whether Register is rejected, so that only operators create accounts with
          passwords.
      longerRetentionAllowed:
        type: boolean
        description: Whether the Rules.retention of a room can be longer than retention.
      quotaBytes:
        type: string
        format: int64
        description: |-
          The bytes that an account may store in its first year. Each further year
          adds the same amount. The default is 100 MiB, which is half a million
          messages of 100 bytes, and 0 means no limit. Operators can give an account
          a fixed quota instead. Without that, bots and the application have no
          quota.

          Messages, reactions, rooms, memberships, profiles, reports, and the marks
          of hidden and saved messages count until they are deleted or expire. What
          the cluster must keep still counts: 32 bytes of a deleted message, and up
          to 200 of a room or a membership. An operation ID counts with 96 bytes for
          up to two days. Nobody is charged for what another user does.

          All guests from one address together have twice the rate limits of one
          account, and can add twice this quota in two days. The same holds for the
          accounts from one address on their first day.
      maxFileBytes:
        type: string
        format: int64
        description: The size of the largest file that can be uploaded. The default
          is 100 MiB.
      fileQuotaBytes:
        type: string
        format: int64
        description: |-
          The bytes that the files of an account may have in its first year. Each
          further year adds the same amount. The default is 10 GiB, and 0 means no
          limit. Operators can give an account a fixed quota instead. Without that,
          bots and the application have no quota.

          A file counts from the start of its upload until its message or avatar is
          gone, or for a day if it is never used. An account with a quota can also
          have only 100,000 files for each year, and 1,000 unused uploads.

          On one day (UTC), an account can upload twice its quota, and can begin
          10,000 uploads. All guests from one address share these limits, and so do
          the accounts from one address on their first day.
      guestFileQuotaBytes:
        type: string
        format: int64
        description: The same for a guest. The default is 100 MiB.
    description: |-
      Settings apply to the whole cluster. A duration of 0 means that there is no
      limit.
  Sink:
    type: object
    properties:
      name:
        type: string
        description: The name that the application has given the sink.
      lag:
        type: string
        description: |-
          The age of the oldest event that the sink has not processed. It can be a
          second too high.
      maxLag:
        type: string
        description: The age at which the sink skips events that it has not processed.
    description: |-
      Sink is the progress of a function of the application that receives all
      events.
  StopMessageRequest:
    type: object
    properties:
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      operationId:
        type: string
  StopMessageResponse:
    type: object
  StreamState:
    type: string
    enum:
      - STREAM_STATE_UNSPECIFIED
      - STREAM_STATE_OPEN
      - STREAM_STATE_STOPPED
      - STREAM_STATE_INTERRUPTED
    default: STREAM_STATE_UNSPECIFIED
    description: |-
      StreamState is the state of a message that is written piece by piece; see
      SendRequest.stream. A message that has ended never becomes open again.

       - STREAM_STATE_UNSPECIFIED: An ordinary message, or one that its writer has finished.
       - STREAM_STATE_OPEN: The writer can still append text.
       - STREAM_STATE_STOPPED: A member has called StopMessage.
       - STREAM_STATE_INTERRUPTED: The writer has failed, or has been idle for a minute.
  Target:
    type: object
    properties:
      roomId:
        type: string
      user:
        type: string
        description: The direct room with the user of this name.
      threadRoot:
        $ref: '#/definitions/MessageId'
        description: |-
          The thread of this message, which the first reply creates; see
          ROOM_KIND_THREAD. A thread works until its last reply has expired. A send
          fails with NO_SUCH_MESSAGE if the message is deleted or has expired, and
          has no thread. A message in a thread cannot have a thread of its own, so
          a send then fails with INVALID.
      roomKey:
        type: string
        description: |-
          The room with this Room.key. If the caller is not a member of such a
          room, the call fails with NO_SUCH_ROOM.
    description: |-
      Target is the destination of a message: a room, the direct room with a user,
      or a thread.
  TextRange:
    type: object
    properties:
      start:
        type: integer
        format: int64
        description: The first code point of the range.
      end:
        type: integer
        format: int64
        description: The first code point after the range.
    description: |-
      TextRange is a part of a text. Its bounds count Unicode code points from 0,
      like the indexes of [...text] in JavaScript and of []rune(text) in Go.
  UpdateMessageRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seq:
        type: string
        format: uint64
      text:
        type: string
        description: At most 16,384 bytes of UTF-8.
      mentions:
        type: array
        items:
          type: string
        description: At most 50 names.
      mentionsEveryone:
        type: boolean
        description: Whether the message mentions all members.
      attachments:
        type: array
        items:
          $ref: '#/definitions/Attachment'
        description: At most 10.
      data:
        type: string
        description: Custom data, at most 4,096 bytes.
      revision:
        type: integer
        format: int64
        description: |-
          The revision that the caller has seen. It keeps the call from overwriting a
          concurrent edit: if it is set and the message has another revision, the
          call fails with REVISION_CHANGED.
    description: UpdateMessageRequest has the content and the limits of SendRequest.
  UpdateMessageResponse:
    type: object
    properties:
      message:
        $ref: '#/definitions/Message'
        description: The message after the call.
  UpdateNotificationSettingsRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      notificationSettings:
        $ref: '#/definitions/NotificationSettings'
        description: |-
          The new values of the settings that update_mask names. Without a mask, it
          replaces all settings of the caller for the room.
      updateMask:
        type: string
        description: |-
          The settings to change, such as "favorite". The others keep their values,
          even if another session has just changed them. A named setting without a
          value returns to its default. An empty mask is invalid.
  UpdateNotificationSettingsResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room after the call.
  UpdatePostRequest:
    type: object
    properties:
      operationId:
        type: string
      update:
        $ref: '#/definitions/UpdateMessageRequest'
        description: The message and its new content. Its own operation_id must be
          empty.
  UpdatePostResponse:
    type: object
  UpdateRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      name:
        type: string
        description: 1 to 64 bytes.
      topic:
        type: string
        description: At most 1,024 bytes.
      avatarUri:
        type: string
        description: The address of a picture, or empty. At most 1,024 bytes.
      data:
        type: string
        description: Custom data, at most 4,096 bytes.
      rules:
        $ref: '#/definitions/Rules'
        description: |-
          The new values of the rules that rules_mask names. Without a mask, it
          replaces all rules.
      displayName:
        type: string
        description: At most 256 bytes.
      rulesMask:
        type: string
        description: |-
          The rules to change, such as "slow_mode", or "slowMode" in JSON. It works
          like UpdateNotificationSettingsRequest.update_mask.
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
    description: |-
      UpdateRoomRequest has new values for a room, with the limits of
      CreateRoomRequest. A field that is not set does not change. An empty string
      deletes the value, but the name cannot be empty.
  UpdateRoomResponse:
    type: object
    properties:
      room:
        $ref: '#/definitions/Room'
        description: The room after the call.
  UpdateSessionRequest:
    type: object
    properties:
      operationId:
        type: string
      label:
        type: string
        description: A description of the device, such as "Firefox on Linux". At most
          256 bytes.
      pushToken:
        type: string
        description: |-
          The address of the device for push notifications, in the form that the
          application expects. It is deleted when the session ends, or when another
          session of any user stores the same token. So an app with several accounts
          must make their tokens distinct. At most 2,048 bytes.
      oldPushToken:
        type: string
        description: |-
          Only for a user of the application: the former push token of this device,
          which push_token replaces. With an empty push_token, it is only removed.
    description: |-
      UpdateSessionRequest has new values for the session of the caller. A field
      that is not set does not change, and an empty string deletes the value.
  UpdateSessionResponse:
    type: object
  UpdateSettingsRequest:
    type: object
    properties:
      operationId:
        type: string
      editWindow:
        type: string
        description: See raftchat.v1.Settings.edit_window.
      deleteWindow:
        type: string
        description: See raftchat.v1.Settings.delete_window.
      retention:
        type: string
        description: |-
          The age at which messages are removed permanently. It is also the upper
          limit for the existing rooms, unless longer_retention_allowed is set. The
          default 0 keeps all messages. A message expires when the clocks of a
          majority of the voters say so.
      guestsAllowed:
        type: boolean
        description: See raftchat.v1.Settings.guests_allowed.
      registrationClosed:
        type: boolean
        description: See raftchat.v1.Settings.registration_closed.
      longerRetentionAllowed:
        type: boolean
        description: Turning it off removes the messages that rooms have kept longer.
      quotaBytes:
        type: string
        format: int64
        description: 0 means no limit. A lower quota removes no data.
      maxFileBytes:
        type: string
        format: int64
        description: From 1 byte to 5 GiB. Larger files that exist already stay.
      fileQuotaBytes:
        type: string
        format: int64
        description: 0 means no limit. A lower quota removes no files.
      guestFileQuotaBytes:
        type: string
        format: int64
        description: The same for a guest.
      backupWindow:
        type: string
        description: |-
          See GetSettingsResponse.backup_window. A shorter window deletes the older
          part of the backup, and 0 deletes the whole backup.
      confirmBackupDeletion:
        type: boolean
        description: Confirms that a shorter backup_window, or 0, deletes data permanently.
    description: |-
      UpdateSettingsRequest has new values for the fields of raftchat.v1.Settings.
      A field that is not set does not change. Each duration is 0, or from a minute
      to 292 years.
  UpdateSettingsResponse:
    type: object
    properties:
      settings:
        $ref: '#/definitions/Settings'
        description: All settings after the call.
      backupWindow:
        type: string
        description: See GetSettingsResponse.backup_window.
  UserReactions:
    type: object
    properties:
      user:
        type: string
        description: Empty if the account is deleted.
      keys:
        type: array
        items:
          type: string
        description: At most 8; see ReactRequest.key.
    description: UserReactions contains the reactions of one user to one message.
  admin.v1.DeleteAccountRequest:
    type: object
    properties:
      operationId:
        type: string
      user:
        type: string
        description: The name of the user.
      erase:
        type: boolean
        description: |-
          Also delete all messages and reactions of the account. This takes some
          minutes.
  admin.v1.DeleteAccountResponse:
    type: object
  admin.v1.DeleteMessagesRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seqs:
        type: array
        items:
          type: string
          format: uint64
        description: 1 to 100 sequence numbers.
      eraseDeletedSenders:
        type: boolean
        description: |-
          If the account of a sender is deleted, also erase it, as
          DeleteAccountRequest.erase would have done: in all rooms, and in resolved
          reports. The message that identifies the sender may already be deleted.
      user:
        type: string
        description: 'Instead of seqs: the name of the user whose recent messages
          are deleted.'
      maxAge:
        type: string
        description: 'With user: the age of the oldest message that is deleted. Required.'
  admin.v1.DeleteMessagesResponse:
    type: object
    properties:
      deleted:
        type: integer
        format: int64
        description: 'With user: the number of messages that this attempt has deleted.'
  admin.v1.DeleteRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
  admin.v1.DeleteRoomResponse:
    type: object
  admin.v1.GetSettingsRequest:
    type: object
  admin.v1.GetSettingsResponse:
    type: object
    properties:
      settings:
        $ref: '#/definitions/Settings'
        description: All settings, including the defaults.
      backupWindow:
        type: string
        description: |-
          How far a restore from the continuous backup can go back, or 0 without such
          a backup. Other users cannot read this setting.
      storesFiles:
        type: boolean
        description: Whether the node has a bucket for files.
  admin.v1.ListAccountsRequest:
    type: object
    properties:
      pattern:
        type: string
        description: |-
          Parts of the name or of the display name; see
          raftchat.v1.ListAccountsRequest.
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      previewDeletion:
        type: boolean
        description: Also say what DeleteAccount would find, if the pattern were its
          user.
  admin.v1.ListAccountsResponse:
    type: object
    properties:
      accounts:
        type: array
        items:
          $ref: '#/definitions/ManagedAccount'
        description: In the order that the method describes.
      nextPageToken:
        type: string
      deletionPreview:
        $ref: '#/definitions/DeletionPreview'
        description: Only set with preview_deletion.
  admin.v1.ListMembersRequest:
    type: object
    properties:
      roomId:
        type: string
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      role:
        $ref: '#/definitions/MemberRole'
        description: List only the users with this role, which may also be BANNED
          or INVITED.
  admin.v1.ListMembersResponse:
    type: object
    properties:
      members:
        type: array
        items:
          $ref: '#/definitions/Member'
        description: Oldest account first.
      nextPageToken:
        type: string
  admin.v1.ListRestrictionsRequest:
    type: object
    properties:
      roomId:
        type: string
        description: List only the restrictions in this room.
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      user:
        type: string
        description: List only the restrictions of this user.
  admin.v1.ListRestrictionsResponse:
    type: object
    properties:
      restrictions:
        type: array
        items:
          $ref: '#/definitions/Restriction'
        description: In the order that the method describes.
      nextPageToken:
        type: string
      rooms:
        type: array
        items:
          $ref: '#/definitions/Room'
        description: The rooms of these restrictions, without the fields that depend
          on a user.
  admin.v1.ListRoomsRequest:
    type: object
    properties:
      pattern:
        type: string
        description: |-
          Parts of the name or of the display name; see
          raftchat.v1.ListAccountsRequest.
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      user:
        type: string
        description: |-
          List only the rooms in which this user has a role, and those in which an
          erasure of the user may remove something, such as a room that the user has
          left. Room.role tells them apart.
      legalHold:
        type: boolean
        description: |-
          List only the rooms on a legal hold. A node of an earlier version ignores
          this field, so check Room.legal_hold during an upgrade.
  admin.v1.ListRoomsResponse:
    type: object
    properties:
      rooms:
        type: array
        items:
          $ref: '#/definitions/Room'
        description: |-
          If the request names a user, role and peer are set for that user.
          Otherwise, other_members has the users of a direct room. The other fields
          that depend on a user are never set.
      nextPageToken:
        type: string
      deleted:
        type: boolean
        description: |-
          Whether the pattern is the ID of a deleted room, or the name of a public room
          that was deleted in the last 30 days. Only set on the first page.
  admin.v1.PreviewChangeRequest:
    type: object
    properties:
      setRole:
        $ref: '#/definitions/admin.v1.SetRoleRequest'
        description: It can delete the room, change its owner, and end invitations.
      setRecordKeeping:
        $ref: '#/definitions/SetRecordKeepingRequest'
        description: The end of a hold can expire messages, and delete a room with
          a lifetime.
      deleteRoom:
        $ref: '#/definitions/admin.v1.DeleteRoomRequest'
        description: It always deletes the room, and with it any record.
  admin.v1.PreviewChangeResponse:
    type: object
    properties:
      expected:
        $ref: '#/definitions/Expectation'
        description: The present state and the consequences. Pass it unchanged in
          the request.
      invitedUsers:
        type: array
        items:
          type: string
        description: Up to five of the users whose invitations end.
      room:
        $ref: '#/definitions/Room'
        description: The room before the change, without the fields that depend on
          a user.
  admin.v1.RestrictRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      user:
        type: string
        description: The name of the user.
      kind:
        $ref: '#/definitions/RestrictionKind'
        description: MUTE or BAN, also with lift.
      duration:
        type: string
        description: If it is not set or 0, the restriction lasts until it is lifted.
      reason:
        type: string
        description: Plain text that the user sees, at most 1,024 bytes. It may be
          empty.
      lift:
        type: boolean
        description: Lift the restriction of this kind in this place, if there is
          one.
      everywhere:
        type: boolean
        description: Restrict the account instead of one membership.
    description: |-
      RestrictRequest needs exactly one of room_id and everywhere. Its other fields
      are those of raftchat.v1.RestrictRequest.
  admin.v1.RestrictResponse:
    type: object
    properties:
      restriction:
        $ref: '#/definitions/Restriction'
        description: |-
          The user's restriction of this kind after the call. Not set if there is
          none.
  admin.v1.SetRoleRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      user:
        type: string
        description: The name of the user.
      role:
        $ref: '#/definitions/MemberRole'
        description: BANNED, NONE, READER, MEMBER, MODERATOR or OWNER.
      endBan:
        type: boolean
        description: |-
          End a ban, and have no effect on a user who is not banned. role must be
          NONE. The caller's list of members may be outdated, so a removal never ends
          a ban, and the end of a ban never removes a member.
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
  admin.v1.SetRoleResponse:
    type: object
  admin.v1.UpdateAccountRequest:
    type: object
    properties:
      operationId:
        type: string
      user:
        type: string
        description: The name of the user.
      kind:
        $ref: '#/definitions/AccountKind'
        description: PERSON or BOT. UNSPECIFIED keeps the kind.
      password:
        type: string
        description: As for raftchat.v1.AccountService.Register. Empty keeps the password.
      operator:
        type: boolean
        description: Whether the user may call raftchat.admin.v1.
      disabled:
        type: boolean
        description: See ManagedAccount.disabled.
      endSessions:
        type: boolean
        description: End all sessions of the account. This revokes the tokens of a
          bot.
      quotaBytes:
        type: string
        format: int64
        description: |-
          A quota for this account in place of raftchat.v1.Settings.quota_bytes. It
          also applies to a bot, and to the calls that the application makes as this
          user. 0 means no limit, and -1 removes the account's own quota.
      fileQuotaBytes:
        type: string
        format: int64
        description: The same in place of raftchat.v1.Settings.file_quota_bytes.
  admin.v1.UpdateAccountResponse:
    type: object
    properties:
      account:
        $ref: '#/definitions/ManagedAccount'
        description: The account after the call.
      created:
        type: boolean
        description: |-
          Whether the call has created the account in order to disable it. Either the
          user has never made a call, or the ID is misspelled.
  raftchat.v1.DeleteAccountRequest:
    type: object
    properties:
      operationId:
        type: string
      password:
        type: string
        description: The current password. Empty for a guest.
      erase:
        type: boolean
        description: |-
          Also delete all messages and reactions of the account, in all rooms. This
          takes some minutes. After a deletion without erase, only an operator can
          erase the account, and needs the ID of one of its messages for that.
          The answers of bots to the user are deleted too; see Message.requester.
          An open report about the account keeps its copies; see Report.
  raftchat.v1.DeleteAccountResponse:
    type: object
  raftchat.v1.DeleteMessagesRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      seqs:
        type: array
        items:
          type: string
          format: uint64
        description: 1 to 100 sequence numbers.
      user:
        type: string
        description: 'Instead of seqs: the name of the user whose recent messages
          are deleted.'
      maxAge:
        type: string
        description: 'With user: the age of the oldest message that is deleted. Required.'
  raftchat.v1.DeleteMessagesResponse:
    type: object
    properties:
      deleted:
        type: integer
        format: int64
        description: 'With user: the number of messages that this attempt has deleted.'
  raftchat.v1.DeleteRoomRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
  raftchat.v1.DeleteRoomResponse:
    type: object
  raftchat.v1.GetSettingsRequest:
    type: object
  raftchat.v1.GetSettingsResponse:
    type: object
    properties:
      settings:
        $ref: '#/definitions/Settings'
        description: All settings, including the defaults.
      usersStartConversations:
        type: boolean
        description: |-
          Whether users start conversations. If not, CreateRoom, invitations and
          calls for a direct room that does not exist fail with NOT_ALLOWED.
      maxTextBytes:
        type: integer
        format: int32
        description: |-
          The limits of SendRequest.text in bytes and of SendRequest.attachments, so
          that a client can tell its user before a send fails.
      maxAttachments:
        type: integer
        format: int32
        description: See max_text_bytes.
      storesFiles:
        type: boolean
        description: |-
          Whether the responding node has a bucket. Without one, uploads fail with
          NO_BUCKET.
      hostAccounts:
        type: boolean
        description: |-
          Whether the application authenticates the users. Register, Login and
          CreateGuest then fail with HOST_ACCOUNTS, so a page offers no login.
      publicRooms:
        type: boolean
        description: |-
          Whether users create and join public rooms, and can write to everybody. If
          not, they see only those who share or have shared a room with them, a
          public room needs an invitation, and NO_SUCH_ROOM replaces NOT_MEMBER.
  raftchat.v1.ListAccountsRequest:
    type: object
    properties:
      pattern:
        type: string
        description: |-
          Words that must each occur anywhere in the name or in the display name. In
          a word, * matches any characters. Case, accents and the like are ignored,
          as in SearchMessagesRequest.words. Empty for all names. ListAccounts says
          when only the whole name matches. At most 256 bytes.
      pageSize:
        type: integer
        format: int32
        description: |-
          The maximum number of results. 0 means 50, and values above 500 mean 500. A
          negative size is INVALID, and so is a page_token that is malformed or that
          another method has returned.
      pageToken:
        type: string
        description: The next_page_token of the previous page. Empty for the first
          page.
  raftchat.v1.ListAccountsResponse:
    type: object
    properties:
      accounts:
        type: array
        items:
          $ref: '#/definitions/Account'
        description: In the order that the method describes.
      nextPageToken:
        type: string
        description: |-
          The page_token of the next page. Empty only on the last page. A page
          without results can have a next page, because the work of a call is
          limited. A search for names fills its page however many accounts there are,
          unless it passes hidden matches for more than a second.
  raftchat.v1.ListMembersRequest:
    type: object
    properties:
      roomId:
        type: string
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      role:
        $ref: '#/definitions/MemberRole'
        description: |-
          Only users with this role, which may also be INVITED or BANNED. UNSPECIFIED
          for all members.
      pattern:
        type: string
        description: |-
          Only users who match; see ListAccountsRequest. It needs no public
          directory. A pattern finds no user whose account the application hides from
          the caller.
      mentionTexts:
        type: array
        items:
          type: string
        description: |-
          Only users with whose whole name or display name one of these texts begins.
          A client passes what follows an @ in a message: "Al, look" finds Al, but not
          the thousands of users whom the pattern "Al" matches. Spellings and hidden
          accounts are treated as for pattern. At most 200 texts of 1,024 bytes each.
          In a large room, the search is faster if pattern is also set.
  raftchat.v1.ListMembersResponse:
    type: object
    properties:
      members:
        type: array
        items:
          $ref: '#/definitions/Member'
        description: Oldest account first.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
  raftchat.v1.ListRestrictionsRequest:
    type: object
    properties:
      roomId:
        type: string
      pageSize:
        type: integer
        format: int32
      pageToken:
        type: string
      user:
        type: string
        description: List only the restrictions of this user.
  raftchat.v1.ListRestrictionsResponse:
    type: object
    properties:
      restrictions:
        type: array
        items:
          $ref: '#/definitions/Restriction'
        description: In the order that the method describes.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
  raftchat.v1.ListRoomsRequest:
    type: object
    properties:
      pageSize:
        type: integer
        format: int32
        description: See ListAccountsRequest for page_size and page_token, here and
          below.
      pageToken:
        type: string
        description: A token of the active rooms can have 32 KiB.
      archived:
        type: boolean
        description: List the archived rooms instead of the active ones.
      unread:
        type: boolean
        description: |-
          List only the active rooms that add to GetUnreadCount, by themselves or by a
          thread, and those that the caller has marked as unread. It is ignored with
          archived.
  raftchat.v1.ListRoomsResponse:
    type: object
    properties:
      rooms:
        type: array
        items:
          $ref: '#/definitions/Room'
        description: In the order that the method describes.
      nextPageToken:
        type: string
        description: |-
          See ListAccountsResponse: a page may be short or empty although more pages
          follow.
      cursor:
        type: string
        description: |-
          The position of this list among the events. A stream that starts at this
          SubscribeRequest.cursor has all later changes, so a client can show its
          rooms before the stream is open. Only set in the first page of the active
          rooms.
  raftchat.v1.PreviewChangeRequest:
    type: object
    properties:
      leaveRoom:
        $ref: '#/definitions/LeaveRoomRequest'
        description: It can delete the room, change its owner, and end invitations.
      setRole:
        $ref: '#/definitions/raftchat.v1.SetRoleRequest'
        description: It can have the same consequences.
      updateRoom:
        $ref: '#/definitions/UpdateRoomRequest'
        description: Only its rules count. They can end invitations, and expire messages.
      deleteRoom:
        $ref: '#/definitions/raftchat.v1.DeleteRoomRequest'
        description: It always deletes the room.
  raftchat.v1.PreviewChangeResponse:
    type: object
    properties:
      expected:
        $ref: '#/definitions/Expectation'
        description: The present state and the consequences. Pass it unchanged in
          the request.
      invitedUsers:
        type: array
        items:
          type: string
        description: Up to five of the users whose invitations end.
  raftchat.v1.RestrictRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      user:
        type: string
        description: The name of the user.
      kind:
        $ref: '#/definitions/RestrictionKind'
        description: MUTE or BAN, also with lift.
      duration:
        type: string
        description: |-
          From a second to 3,650 days. If it is not set or 0, the restriction lasts
          until it is lifted.
      reason:
        type: string
        description: Plain text that the user sees, at most 1,024 bytes. It may be
          empty.
      lift:
        type: boolean
        description: |-
          Lift the restriction of this kind, if there is one. duration and reason
          must not be set.
  raftchat.v1.RestrictResponse:
    type: object
    properties:
      restriction:
        $ref: '#/definitions/Restriction'
        description: |-
          The user's restriction of this kind after the call. Not set if there is
          none.
  raftchat.v1.SetRoleRequest:
    type: object
    properties:
      operationId:
        type: string
      roomId:
        type: string
      user:
        type: string
        description: The name of the user.
      role:
        $ref: '#/definitions/MemberRole'
        description: The new role; see SetRole.
      endBan:
        type: boolean
        description: |-
          End a ban, and have no effect on a user who is not banned. role must be
          NONE. The caller's list of members may be outdated, so a removal never ends
          a ban, and the end of a ban never removes a member.
      expected:
        $ref: '#/definitions/Expectation'
        description: What the caller has seen, and accepts.
  raftchat.v1.SetRoleResponse:
    type: object
  raftchat.v1.UpdateAccountRequest:
    type: object
    properties:
      operationId:
        type: string
      displayName:
        type: string
        description: At most 256 bytes.
      avatarUri:
        type: string
        description: At most 1,024 bytes.
      data:
        type: string
        description: At most 4,096 bytes. See Account.data for who can change it.
      hidePresence:
        type: boolean
        description: See Privacy.hide_presence.
      hideReadMarkers:
        type: boolean
        description: See Privacy.hide_read_markers.
      rejectNewContacts:
        type: boolean
        description: See Privacy.reject_new_contacts.
    description: |-
      UpdateAccountRequest has new values for the fields of Account and Privacy. A
      field that is not set does not change, and an empty string deletes the value.
  raftchat.v1.UpdateAccountResponse:
    type: object
    properties:
      account:
        $ref: '#/definitions/Account'
        description: The account after the call.
securityDefinitions:
  token:
    type: apiKey
    description: The word Bearer, a space, and the token of Login, a token of the
      application, or a host key.
    name: Authorization
    in: header
security:
  - token: []
