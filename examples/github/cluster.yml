# Copy this file to .github/workflows/, and adapt the values of `env`.
name: cluster
on:
  pull_request:
  # A pull request can use the cache of the main branch, but not that of another pull request.
  push:
    branches: [main]
permissions:
  contents: read
env:
  # The repository of the simulator, and a commit of it. Pull requests from forks could not read them from `vars`.
  DYNAMO_SIM_GIT: https://example.org/dynamo-sim.git
  DYNAMO_SIM_REV: COMMIT
  # Each file in this folder has "extends": "../cluster.json". The drills use the base itself.
  SCENARIOS: simulation/scenarios
  BASE: simulation/cluster.json
  SEEDS: 80
  FAULTS: 1
  DRILLS: node-down rolling-restart
  DRILL_SEEDS: 20
  # What every drill must meet, separated by `;`. This replaces the `expect` of the base; "" uses that instead.
  # If no client writes, choose another bound, since this one is then inconclusive.
  DRILL_BOUNDS: lost.writes = 0
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/cache@v6
        id: program
        with:
          path: ~/.cargo/bin/dynamo-sim
          key: dynamo-sim-${{ runner.os }}-${{ runner.arch }}-${{ env.DYNAMO_SIM_REV }}
      - name: Build the program
        if: steps.program.outputs.cache-hit != 'true'
        run: |
          rustup toolchain install stable --profile minimal
          cargo +stable install --locked --git "$DYNAMO_SIM_GIT" --rev "$DYNAMO_SIM_REV" dynamo-sim
  simulate:
    needs: build
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/cache/restore@v6
        with:
          path: ~/.cargo/bin/dynamo-sim
          key: dynamo-sim-${{ runner.os }}-${{ runner.arch }}-${{ env.DYNAMO_SIM_REV }}
          fail-on-cache-miss: true
      - uses: actions/checkout@v7
        with:
          fetch-depth: 2
      - name: Check out the baseline
        run: |
          # HEAD merges the pull request into its base branch. The event's `base.sha` can be older than that parent.
          git worktree add --quiet --detach "$RUNNER_TEMP/base" 'HEAD^1'
          if [ ! -f "$RUNNER_TEMP/base/$BASE" ]; then
            printf 'The base branch has no %s yet, so nothing is compared.\n\n' "$BASE" >> "$GITHUB_STEP_SUMMARY"
          fi
      - name: Scenarios as written, with their SLAs
        run: |
          dynamo-sim run "$SCENARIOS"/*.json --seeds "$SEEDS" -o results/pr --format markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Properties under random faults
        if: ${{ !cancelled() }}
        run: |
          dynamo-sim check "$SCENARIOS"/*.json --skip-sla --seeds "$SEEDS" --format markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Properties in small stories # Delete this step if no scenario expects a property.
        if: ${{ !cancelled() }}
        run: |
          dynamo-sim check "$SCENARIOS"/*.json --exhaustive --faults "$FAULTS" --format markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Drills
        if: ${{ !cancelled() }}
        run: |
          read -ra drills <<< "$DRILLS"
          IFS=';' read -ra bounds <<< "$DRILL_BOUNDS"
          dynamo-sim drill "$BASE" "${drills[@]}" "${bounds[@]/#/--require=}" --seeds "$DRILL_SEEDS" -o results/pr-drills --format markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Compare the drills
        if: ${{ !cancelled() }}
        run: |
          [ -f "$RUNNER_TEMP/base/$BASE" ] || exit 0
          read -ra drills <<< "$DRILLS"
          IFS=';' read -ra bounds <<< "$DRILL_BOUNDS"
          # A violated expectation must not end the step. Missing results fail the comparison.
          dynamo-sim drill "$RUNNER_TEMP/base/$BASE" "${drills[@]}" "${bounds[@]/#/--require=}" --seeds "$DRILL_SEEDS" -o results/base-drills --quiet || true
          dynamo-sim compare results/base-drills results/pr-drills --format markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Compare the scenarios
        if: ${{ !cancelled() }}
        run: |
          [ -f "$RUNNER_TEMP/base/$BASE" ] || exit 0
          dynamo-sim run "$RUNNER_TEMP/base/$SCENARIOS"/*.json --seeds "$SEEDS" -o results/base --quiet || true
          dynamo-sim compare results/base results/pr --format markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Keep the results, which the replay commands need
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: results
          path: results
