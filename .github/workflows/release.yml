name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  RELEASE_TAG: ${{ github.ref_name }}

jobs:
  build:
    strategy:
      matrix:
        os: [ubuntu-24.04, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    steps:
      # The licences of the crates are links.
      - run: git config --global core.symlinks true
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: rustup default 1.100.1 && rustup component add llvm-tools
      - if: runner.os == 'Linux'
        run: rustup target add aarch64-unknown-linux-gnu && scripts/dist.sh && scripts/pack.sh target/dist/dynamo-sim
      - if: runner.os != 'Linux'
        run: scripts/pack.sh
      - run: scripts/wheels.sh target/packed
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: target/packed
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: target/packed
          merge-multiple: true
      - run: scripts/checksums.sh
      - run: gh release create "$RELEASE_TAG" target/packed/* --draft --verify-tag --notes "See CHANGELOG.md."
        env:
          GH_TOKEN: ${{ github.token }}
