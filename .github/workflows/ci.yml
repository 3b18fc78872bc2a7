name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      # Pinned, because each release of Clippy adds lints.
      - run: rustup default 1.100.1 && rustup component add clippy rustfmt
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: scripts/check.sh

  oldest-rust:
    runs-on: ubuntu-latest
    strategy:
      matrix:
        target: [x86_64-unknown-linux-gnu, x86_64-pc-windows-msvc]
    steps:
      - uses: actions/checkout@v7
      - run: rustup default "$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)"
      - run: rustup target add ${{ matrix.target }}
      - run: cargo check --locked --workspace --exclude dynamo-sim-python --all-targets --target ${{ matrix.target }}
