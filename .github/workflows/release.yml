# Publishes the command's archives for a tag such as v0.8.0.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.100"

defaults:
  run:
    shell: bash

jobs:
  archive:
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    # A binary may need the glibc that it was linked against. This container has the oldest one that we support.
    container: ubuntu:22.04
    timeout-minutes: 30
    steps:
      - name: Install a linker and Rust
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends binutils ca-certificates curl gcc git libc6-dev
          curl --proto '=https' --fail --silent --show-error --retry 3 https://sh.rustup.rs |
            sh -s -- -y --no-modify-path --profile minimal --default-toolchain "$RUSTUP_TOOLCHAIN"
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
        env:
          DEBIAN_FRONTEND: noninteractive
      - uses: actions/checkout@v7
      - run: .ci/archive dist "$GITHUB_REF_NAME"
      # A requirement without a number, such as GLIBC_ABI_DT_RELR, sorts last and fails too.
      - name: Check that the binary needs no newer glibc
        run: |
          tar -xzf dist/*.tar.gz -C "$RUNNER_TEMP" --strip-components 1
          needed=$(readelf --version-info --wide "$RUNNER_TEMP/cargo-delay" | grep -oE 'GLIBC_[A-Z0-9_.]+' | sort -V | tail -n 1)
          if ! printf '%s\n' "$needed" "$SUPPORTED" | sort -V --check=quiet; then
            echo "::error::cargo-delay needs $needed, but has to run on $SUPPORTED"
            exit 1
          fi
          "$RUNNER_TEMP/cargo-delay" delay --help
        env:
          SUPPORTED: GLIBC_2.35
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: dist/

  publish:
    needs: archive
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: dist
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes "See the [changelog]($CHANGELOG)."
        env:
          CHANGELOG: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/CHANGELOG.md
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
