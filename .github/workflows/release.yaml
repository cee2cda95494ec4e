name: release
on:
  push:
    tags: ["v*"]
permissions: {}
jobs:
  # The build runs the code of dependencies, so it has no permission to write.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # Go takes the version of the program from the tags
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # the newest patch release; go.mod names the oldest
          check-latest: true
          cache: false # other workflows can write to the cache
      - run: make vulncheck
      - run: make dist
      - name: Check the program
        run: |
          dist/standalone-linux-amd64 --version | grep -F " $GITHUB_REF_NAME "
          dist/standalone-linux-amd64 --smoke
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist
          if-no-files-found: error
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
