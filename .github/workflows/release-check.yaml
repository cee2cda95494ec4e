name: release-check
on:
  schedule:
    - cron: "43 4 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release-check:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2 # for the S3 servers and Node.js
      - run: sudo add-apt-repository -y ppa:mozillateam/ppa && sudo apt-get install -y firefox-esr webkit2gtk-driver xvfb
      - run: sudo apt-get install -y wine wine64 binutils-mingw-w64-x86-64
      - run: make --keep-going release-check # the runner's image has chromium and npm
      - name: Keep the inputs that a fuzz target has found
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz"
          if-no-files-found: ignore
