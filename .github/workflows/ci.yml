# Runs the default steps of .ci/run, and images. actionlint accepts this file, but it has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the compatibility tests build earlier releases from the history
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.5 # as in the Dockerfiles
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # Ubuntu's AppArmor denies the namespaces of Chromium's sandbox to other users than root
      # (actions/runner-images#12096).
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
      - run: .ci/run images
