# Runs the tests that the gate omits. See "Hosted CI" in docs/internals/development.md.
name: Nightly

on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml
    with:
      full: true
