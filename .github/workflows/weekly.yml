# The checks that are too slow for every change, or that can break without one.
name: Weekly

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
  # The simulator patches tokio's sources and depends on details of rustc, so a release of either can break it without a commit here.
  simulator:
    name: Newest tokio on ${{ matrix.toolchain }} Rust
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
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      # The packages of the end-to-end tests copy this lockfile, and build offline.
      - run: cargo update tokio tokio-macros && cargo fetch
      # The tests of real servers are left out, because this job installs neither Redis nor PostgreSQL.
      - run: 'cargo test --package cargo-delay --test e2e --no-fail-fast -- simulator:: model::watched_memory:: --skip ::postgres:: --skip ::servers::'

  slow:
    name: Slow tests
    runs-on: ubuntu-latest
    timeout-minutes: 180
    env:
      RUSTUP_TOOLCHAIN: "1.100"
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      # The failures that our tests provoke must not become annotations.
      - run: env -u GITHUB_ACTIONS .ci/test weekly
      - run: sudo apt-get update -qq && sudo apt-get install -qq postgresql
      - run: env -u GITHUB_ACTIONS .ci/slow examples
