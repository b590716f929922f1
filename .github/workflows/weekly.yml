# The simulator patches tokio's sources and depends on details of rustc, so a release of either can break it without a commit here.
name: Newest tokio and beta Rust

on:
  schedule:
    - cron: "23 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  simulator:
    strategy:
      fail-fast: false
      # If both fail, tokio is the cause. If only beta fails, the compiler is.
      matrix:
        toolchain: [stable, beta]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: ${{ matrix.toolchain }}
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      # The packages of the end-to-end tests copy this lockfile, and build offline.
      - run: cargo update tokio tokio-macros && cargo fetch
      - run: cargo test --package cargo-delay --test e2e --no-fail-fast -- simulator:: model::watched_memory:: --skip ::postgres:: --skip ::servers::
