# Copy this file to .github/workflows. See docs/guide/testing.md#scenarios-that-expect.
name: nightly simulation
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  simulate:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci
      # In a project that depends on the package: ./node_modules/quorate/deploy/github
      - uses: ./deploy/github
        with:
          scenario: random
          seeds: 1000
