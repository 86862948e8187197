name: CI

on: [push, pull_request]

permissions:
  contents: read

jobs:
  # GitHub sets CI=true. A test then fails if the machine lacks what it needs, instead of being skipped.
  linux:
    name: quick and slow tests, examples and lints (Linux)
    runs-on: ubuntu-latest
    container:
      # The script needs root on Debian. A newer Rust would bring new lints.
      image: rust:1.100-bookworm
      # Tests make network namespaces, mount loop devices, and wait for the end of orphaned processes.
      options: --privileged --init --volume /dev:/dev
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup component add clippy rustfmt
      - run: .ci/run

  portable:
    name: quick tests that do not need Linux (${{ matrix.os }})
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      # Snapshots and test data are compared byte for byte.
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
      - run: rustup update --no-self-update stable
      # Tests that need Linux are listed as ignored.
      - run: cargo test --locked --no-fail-fast
        shell: bash

  packages:
    if: github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        # A program needs the C library that it was built with, or a later one. Raspberry Pi OS 12 has that of bookworm.
        include:
          - target: x86_64-unknown-linux-gnu
            tools: dpkg-dev
          - target: aarch64-unknown-linux-gnu
            tools: dpkg-dev gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
          - target: x86_64-pc-windows-gnu
            tools: gcc-mingw-w64-x86-64-win32 zip
          - target: aarch64-apple-darwin
            os: macos-latest
    runs-on: ${{ matrix.os || 'ubuntu-latest' }}
    container: ${{ matrix.tools && 'rust:1-bookworm' || '' }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - if: matrix.tools
        run: apt-get update && apt-get install --yes --no-install-recommends ${{ matrix.tools }}
      - if: ${{ !matrix.tools }}
        run: rustup update --no-self-update stable
      - run: rustup target add ${{ matrix.target }}
      - run: node/packaging/release --target ${{ matrix.target }}
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: target/dist
          if-no-files-found: error
