# See "Hosted CI" in docs/internals/development.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  gate:
    uses: ./.github/workflows/gate.yml

  quick-tests:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025] # Ubuntu covers a user other than root
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          check-latest: true
      - run: .ci/run install npm-test
        shell: bash
        env:
          KONTIKI_CI_REPORTS: ${{ runner.temp }}/reports
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: quick-tests-${{ matrix.os }}-${{ github.run_attempt }}
          path: ${{ runner.temp }}/reports
          retention-days: 14

  kind:
    runs-on: ubuntu-24.04 # includes Docker and kind
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          check-latest: true
      - run: docker build -f deploy/Dockerfile -t kontiki:ci .
      - run: kind create cluster --name kontiki --wait 5m
      - run: .ci/run install kubernetes
        env:
          KONTIKI_KUBE_CONTEXT: kind-kontiki
          KONTIKI_KUBE_IMAGE: kontiki:ci
          KONTIKI_CI_REPORTS: ${{ runner.temp }}/reports
      - run: kind export logs --name kontiki "$RUNNER_TEMP/reports/kind"
        if: failure()
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: kind-${{ github.run_attempt }}
          path: ${{ runner.temp }}/reports
          retention-days: 14
