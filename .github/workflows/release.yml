# Publishes a tag's package, image, chart and GitHub Release. See "Releases" in docs/internals/development.md.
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
    container: node:26-bookworm # the image is assembled from Debian 12's packages
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the runner's user owns the workspace
      - run: .ci/run install release
        env:
          KONTIKI_RELEASE_TAG: ${{ github.ref_name }}
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: release
          path: release
          if-no-files-found: error
          overwrite: true

  checks:
    needs: build
    uses: ./.github/workflows/checks.yml
    with:
      full: true

  publish:
    needs: [build, checks]
    runs-on: ubuntu-24.04 # includes skopeo, Helm and gh
    timeout-minutes: 20
    environment: release
    permissions:
      contents: write # for the GitHub Release
      packages: write
      id-token: write # for npm's trusted publishing
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@6044e13b5dc448c55e2357c09f80417699197238 # v6.2.0
        with:
          node-version: 26
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: release
          path: release
      - name: Log in to the container registry
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - name: Publish
        run: |
          .ci/release/publish release "ghcr.io/$GITHUB_REPOSITORY_OWNER" https://registry.npmjs.org \
            "$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
