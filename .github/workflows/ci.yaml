name: ci
on:
  push:
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 45 # .ci/run takes 25 at most, and an empty build cache adds some
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # make checkapi reads an earlier commit
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2 # for the S3 servers and Node.js
      - run: .ci/run

  # .ci/run needs no Docker, so this job builds the image of the deployment guide.
  image:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: docker build -f examples/standalone/deploy/Dockerfile -t chat:ci .
      - run: docker run --rm --read-only chat:ci --version
