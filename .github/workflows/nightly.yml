name: nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read

jobs:
  full:
    runs-on: ubuntu-24.04 # before you change it, check that it has conda, Chromium and the Debian packages of .ci/setup
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false, fetch-depth: 0} # the upgrade tests build the releases from the history
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: {go-version: 1.27.x, check-latest: true, cache: false}
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: {node-version: 26}
      # The tests of disks, partitions and containers need root, and git refuses a checkout that belongs to another user.
      - run: sudo chown -R root .
      - run: sudo env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" CI=true .ci/full
      - name: Print the inputs that the fuzzer has found
        if: failure()
        run: sudo git ls-files -z --others '*/testdata/fuzz/*' | xargs -0 -r sudo tail -v -n +1
      - if: always()
        run: sudo chown -R "$USER" .
