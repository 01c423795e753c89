# Publishes the package, the image and the chart of a tag. See "Releases" in docs/internals/development.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: node:24-bookworm # the image is assembled from Debian 12's packages
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the runner's user owns the workspace
      - run: .ci/run install release
        env:
          KONTIKI_RELEASE_TAG: ${{ github.ref_name }}
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: release
          if-no-files-found: error
          overwrite: true

  gate:
    needs: build
    uses: ./.github/workflows/gate.yml

  publish:
    needs: [build, gate]
    runs-on: ubuntu-24.04 # includes skopeo and Helm
    timeout-minutes: 20
    environment: release
    permissions:
      contents: read
      packages: write
      id-token: write # for npm's trusted publishing
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24 # trusted publishing requires npm 11.5.1
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: release
      - name: Log in to the container registry
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: .ci/release/publish release "ghcr.io/$GITHUB_REPOSITORY_OWNER" https://registry.npmjs.org
