name: ci
on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
permissions:
  contents: read
jobs:
  # The suite of the README, on kvtest's own store.
  suite:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - run: npm ci
      - run: npx kvtest ci src/docs/examples/suite.yaml --junit kvtest.xml
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: kvtest
          path: |
            kvtest.xml
            runs/
            !runs/gallery
            !runs/**/data

  # A landing, and every night all tests. They need root and the packages of Debian.
  system:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: node:20-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ github.event_name == 'schedule' && 'full' || '' }}

  # A test that needs Linux, through kvtest's container.
  container:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-15-intel, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - run: npm ci
      - name: Make Linux pass for macOS, so that kvtest uses Docker
        if: runner.os == 'Linux'
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          sed -i '1a Object.defineProperty(process, "platform", { value: process.env.KVTEST_HOST ? "linux" : "darwin" });' dist/src/cli/main.js
      - if: runner.os == 'macOS'
        run: |
          brew install colima docker
          colima start
          colima ssh -- sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Start podman, because this runner's Docker has no Linux containers
        if: runner.os == 'Windows'
        run: |
          Stop-Service docker
          choco install --yes podman-cli
          podman machine init --now
      - run: npx kvtest run --container --time-limit 5
      - run: npx kvtest run --container --db etcd --nemesis partition,kill
