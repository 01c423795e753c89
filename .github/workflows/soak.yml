# An hour of the simulator with new seeds. The artifact has the plans that failed: see docs/internals/simulator.md.
name: Soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 240 # mutants and the shrinking of failed plans take extra time
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@6044e13b5dc448c55e2357c09f80417699197238 # v6.2.0
        with:
          node-version: 26
          check-latest: true
      - run: .ci/run install soak
        env:
          KONTIKI_CI_REPORTS: ${{ runner.temp }}/reports
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: ${{ !cancelled() }}
        with:
          name: soak-${{ github.run_attempt }}
          path: ${{ runner.temp }}/reports
