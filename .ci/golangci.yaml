# The configuration of golangci-lint, for "make lint". Each exception has its
# reason: here, or in a comment "//nolint:LINTER // reason" in the code.
version: "2"

run:
  relative-path-mode: gomod
  build-tags: [heavy]

linters:
  default: none
  enable:
    - errcheck
    - errorlint
    - forbidigo
    - gocritic
    - govet
    - ineffassign
    - nolintlint # rejects an exception that has no reason, or is not needed
    - revive
    - staticcheck
    - unparam
    - unused
    - whitespace # a paragraph does not begin or end a block
  settings:
    forbidigo:
      forbid:
        - pattern: ^(os\.(Exit|Stdout|Stderr)|signal\.(Notify\w*|Ignore|Reset|Stop)|fmt\.Print\w*|print|println|log\.(Fatal|Panic|Print|Set)\w*|zap\.(ReplaceGlobals|L|S|NewExample|NewProduction|NewDevelopment))$
          msg: a library does not exit, print or handle signals
        - pattern: ^time\.(Now|Since|Until|After|Sleep|Tick|New|Local|Load|Unix|Date|Parse|Time)\w*$
          msg: the state must be the same on every node
        - pattern: ^fsmpb\.Reason_REASON_(INVALID|NOT_ALLOWED|LIMIT)$
          msg: name the rule with invalid, notAllowed or limitReached
    gocritic:
      # initClause finds a call whose result the if or the switch does not test.
      disable-all: true
      enabled-checks: [assignOp, initClause]
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck, checkPublicInterface]
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      # The checks QF are refactorings that editors offer, and no faults. S1005
      # forbids "_ = <-errors", which errcheck demands.
      checks: [all, -QF*, -S1005]
  exclusions:
    warn-unused: true
    rules:
      # The rules of forbidigo are for the library, and that about time is for
      # the state.
      - path: _test\.go|^(examples|internal/dev)/
        linters: [forbidigo]
      - path-except: ^internal/state/[^/]+$
        linters: [forbidigo]
        text: same on every node
      - path: ^internal/state/reason\.go$
        linters: [forbidigo]
        text: name the rule
      # Each public name has a comment. Internal methods often only implement
      # an interface.
      - path: (^|/)internal/|^examples/|^rpc/web/
        linters: [revive]
      # Tests and examples clean up after they have checked their results, and
      # Serve always fails when the test stops its server.
      - path: _test\.go
        linters: [errcheck]
        text: '\.(Close|RemoveAll|Serve|Stop)`'
      # Tests compare errors with == to check that an error is not wrapped, or
      # to select a case of their table.
      - path: _test\.go
        linters: [errorlint]
        text: comparing with
      # A reader ends with io.EOF itself. An error that wraps io.EOF is a failure,
      # and a bucket must not take it for the end of an object.
      - path: ^(fsm/bucket|fsm/internal/fencing|internal/base/backupkey)/
        linters: [errorlint]
        source: '[=!]= io\.EOF'
      # A helper of tests keeps a parameter that has only one value, because the
      # value explains the test at the call.
      - path: _test\.go
        linters: [unparam]
        text: always receives|is never used|is always nil
      # hashicorp/raft still sends and reads this field, so the messages that we
      # build for raft must have it.
      - linters: [staticcheck]
        text: 'SA1019: .*AppendEntriesRequest\)\.Leader'

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
