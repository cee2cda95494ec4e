name: long
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2 # for the S3 servers and Node.js
      - run: sudo add-apt-repository -y ppa:mozillateam/ppa && sudo apt-get install -y firefox-esr webkit2gtk-driver xvfb
      - run: sudo apt-get install -y wine wine64 binutils-mingw-w64-x86-64
      # The runner's image has chromium and npm. --assume-old leaves long-race to the next job.
      - run: make --keep-going --assume-old=long-race long
      - name: Keep the inputs that a fuzz target has found
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz"
          if-no-files-found: ignore
  race:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make long-race
  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26" # the newest patch release, as for a release; go.mod names the oldest
          check-latest: true
      - run: make vulncheck
  readme: # both commands of the README, on the machines of developers
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go run ./examples/standalone --smoke
      - run: go test ./...
  newest-go: # a dependency excludes each Go that it has not been tested with
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          check-latest: true
      - run: go run ./examples/standalone --smoke
      - run: go test ./...
