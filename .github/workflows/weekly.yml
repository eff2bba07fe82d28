# Runs each further step of .ci/run in a job of its own. actionlint accepts this file, but it has not run on GitHub yet.
name: Weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

env:
  GO_VERSION: 1.27.5 # as in the Dockerfiles

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          steps=$(.ci/run --help | sed -n 's/^further steps: //p' | jq -Rce 'split(" ") - ["kubernetes-cluster"]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"

  # This job compiles once for all steps. Its container and its paths must be theirs, or they do not find the cache.
  warm:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git zstd
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/go-build
            ~/go/pkg/mod
            .tools
          key: weekly-${{ github.sha }}
      - run: .ci/warm

  step:
    name: ${{ matrix.step }}
    needs: [list, warm]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    # The steps install Debian's packages, and need root for namespaces, loop devices and mounts.
    container:
      image: debian:12
      options: --privileged --init --cgroupns=host # the engine of the step compose creates cgroups
      volumes:
        - /dev:/dev
        - /var/tmp:/var/tmp
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    env:
      TMPDIR: /var/tmp # a real file system: Docker cannot keep its layers on the container's overlay
      OWN_ENGINE: "yes" # the runner mounts its engine's socket, but that engine has other files and another network
    steps:
      - name: Free the disk space of the runner's SDKs
        if: matrix.step == 'hub'
        run: rm -rf /unused/*/*
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git procps xz-utils zstd
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # some suites build earlier releases from the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cache/go-build
            ~/go/pkg/mod
            .tools
          key: weekly-${{ github.sha }}
      - run: .ci/warm # in case the cache is gone
      - run: .ci/run packages "$STEP"
        env:
          STEP: ${{ matrix.step }}

  # kind needs the runner's own Docker engine, so this step runs outside of a container.
  kubernetes-cluster:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          cache: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0 # as in .ci/run
      - uses: helm/kind-action@v1
        with:
          cluster_name: kind
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends redis-server
      - run: make image # before the step's time limit begins
      - run: KUBECONFIG=$HOME/.kube/config ROOKERY_K8S_LOAD='kind load image-archive' .ci/run kubernetes-cluster
