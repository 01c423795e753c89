# The checks on Linux, for ci.yml, nightly.yml and release.yml. Together, the jobs run every step of .ci/run.
name: Checks

on:
  workflow_call:
    inputs:
      full:
        description: Run .ci/run --full instead of the gate
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  node:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.full && 300 || 90 }} # a runner starts without cached downloads
    # The checks install Debian's packages as root. The tests mount file systems, create namespaces, and need an init
    # process that reaps orphans.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # the upgrade tests build released commits
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the runner's user owns the workspace
      - run: .ci/run ${{ inputs.full && '--full' || '' }} --skip=image --skip=kubernetes
        env:
          KONTIKI_CI_REPORTS: /tmp/reports
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: ${{ !cancelled() }}
        with:
          name: node-${{ github.run_attempt }}
          path: /tmp/reports
          retention-days: 14

  image:
    if: inputs.full
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Podman creates cgroups, which it cannot do below a cgroup v2 that contains processes, such as a container's root.
    # Its overlay storage is in /tmp, and cannot be on the container's own overlay file system.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the runner's user owns the workspace
      - run: .ci/run install tools image
        env:
          KONTIKI_CI_REPORTS: /tmp/reports
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: ${{ !cancelled() }}
        with:
          name: image-${{ github.run_attempt }}
          path: /tmp/reports
          retention-days: 14

  # kind replaces the lab, which has not been tested on the runners' cgroup v2.
  kind:
    runs-on: ubuntu-24.04 # includes Docker and kind
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@6044e13b5dc448c55e2357c09f80417699197238 # v6.2.0
        with:
          node-version: 26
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
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: ${{ !cancelled() }}
        with:
          name: kind-${{ github.run_attempt }}
          path: ${{ runner.temp }}/reports
          retention-days: 14
