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
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          check-latest: true
      - run: .ci/run install soak
        env:
          KONTIKI_CI_REPORTS: ${{ runner.temp }}/reports
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: soak-${{ github.run_attempt }}
          path: ${{ runner.temp }}/reports
