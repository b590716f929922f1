name: cargo delay test
description: Explores a Rust workspace's tests under rare orders of events and failures, and uploads the failing schedules.

inputs:
  args:
    description: >-
      The arguments of `cargo delay test`, quoted as in a shell. Most projects want `--workspace --all-tests --strict`, which explores
      both kinds of test and also fails on RISK, OPEN and stale pins. The cache and the artifact follow `--manifest-path` and `--target-dir`.
    default: --workspace --no-fail-fast
  working-directory:
    description: The directory in which the command runs.
    default: .
  artifact-name:
    description: The name of the artifact with the traces. Each use in one workflow run needs its own.
    default: delay-traces
  archive:
    description: The path or URL of a release archive, with its .sha256 file beside it, to install instead of this revision.
    default: ""

runs:
  using: composite
  steps:
    - name: Install cargo-delay
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/action" install'
      env:
        ARCHIVE: ${{ inputs.archive }}
        ACTION_REPOSITORY: ${{ github.action_repository }}
        ACTION_REF: ${{ github.action_ref }}
    - id: before
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      run: '"$GITHUB_ACTION_PATH/.ci/action" describe'
      env:
        ARGS: ${{ inputs.args }}
    # The hidden entries are the builds. The others are traces, which must not reach the next run's artifact.
    - id: cache
      uses: actions/cache/restore@v6
      with:
        path: ${{ steps.before.outputs.directory }}/.*
        key: ${{ steps.before.outputs.key }}
        restore-keys: |
          ${{ steps.before.outputs.key }}
          ${{ steps.before.outputs.family }}
    - id: test
      name: cargo delay test
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      run: '"$GITHUB_ACTION_PATH/.ci/action" test'
      env:
        ARGS: ${{ inputs.args }}
        DIRECTORY: ${{ steps.before.outputs.directory }}
        KEY: ${{ steps.before.outputs.key }}
    - if: ${{ !cancelled() && steps.test.outputs.key && steps.test.outputs.key != steps.cache.outputs.cache-matched-key }}
      uses: actions/cache/save@v6
      with:
        path: ${{ steps.before.outputs.directory }}/.*
        key: ${{ steps.test.outputs.key }}
    - if: ${{ always() && steps.before.outputs.directory }}
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact-name }}
        if-no-files-found: ignore
        # The notes hold source lines, for `cargo delay show`.
        path: |
          ${{ steps.before.outputs.directory }}/**/*.trace
          ${{ steps.before.outputs.directory }}/*/notes/
