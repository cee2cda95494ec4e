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
      - uses: mamba-org/setup-micromamba@v2 # for the S3 servers
      - run: sudo add-apt-repository -y ppa:mozillateam/ppa && sudo apt-get install -y firefox-esr webkit2gtk-driver xvfb
      - run: make --keep-going long # the runner's image has chromium and npm
      - name: Keep the inputs that a fuzz target has found
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz"
          if-no-files-found: ignore
