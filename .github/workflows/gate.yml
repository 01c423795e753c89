# The gate, for ci.yml and release.yml.
name: Gate

on: workflow_call

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The gate installs Debian's packages as root. Its tests mount file systems, create namespaces, and need an init
    # process that reaps orphans.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests build released commits
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the runner's user owns the workspace
      - run: .ci/run
        env:
          KONTIKI_CI_REPORTS: /tmp/reports
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: gate-node-${{ matrix.node }}-${{ github.run_attempt }}
          path: /tmp/reports
          retention-days: 14
