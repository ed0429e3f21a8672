name: ci
# The gate and the slow lanes that a change touches, each as a job, and a search for known vulnerabilities. By night, and
# when it is started by hand, all lanes run, with seeds that no other run has had.
on:
  push:
  pull_request:
  schedule:
    - cron: "47 0 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      lanes: ${{ steps.list.outputs.lanes }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - id: list
        shell: bash
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        # The night has no base. Nor has a new branch, or a forced push whose old commit is gone.
        run: |
          if git merge-base "$BASE" HEAD >/dev/null 2>&1; then
            .ci/run --list gate
            .ci/run --list changed "$BASE"
          else
            .ci/run --list all
          fi | jq -Rnr '"lanes=" + ([inputs | split(": ") | {lane: .[0], parts: .[1]}] | tojson)' >>"$GITHUB_OUTPUT"

  lane:
    needs: list
    name: ${{ matrix.lane }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.list.outputs.lanes) }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the gate looks at recent commits, and releases are built from theirs
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # any patch release; go.mod names the oldest that works
          # The lane's scripts are in the key, or the first lane to finish would decide what all others find in the cache.
          cache-dependency-path: |
            **/go.sum
            .ci/${{ matrix.lane }}/*
            .ci/slow/${{ matrix.lane }}/*
      - uses: actions/setup-node@v6
        with:
          node-version: 20 # the oldest that the client supports
      # A skipped check fails here. The lanes install their other tools with apt-get, micromamba, npm and go.
      - uses: mamba-org/setup-micromamba@v3
      - if: matrix.lane == 'examples'
        uses: hashicorp/setup-terraform@v4
        with:
          terraform_wrapper: false
      - if: matrix.lane == 'deployment'
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - env:
          LANE: ${{ matrix.lane }}
          PARTS: ${{ matrix.parts }}
          FIRST_SEED: ${{ contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name) && format('{0}0000', github.run_id) || '' }}
        run: |
          read -ra parts <<<"$PARTS"
          case $LANE in
          artifacts | storage) # they run containers and mount file systems
            sudo env "PATH=$PATH" "HOME=$HOME" "FIRST_SEED=$FIRST_SEED" CI=true GITHUB_ACTIONS=true .ci/run "${parts[@]}" ;;
          *) .ci/run "${parts[@]}" ;;
          esac
      # setup-go saves the caches as this user, and root may have written into them.
      - if: always() && contains(fromJSON('["artifacts", "storage"]'), matrix.lane)
        run: sudo chown -R "$USER" "$(go env GOCACHE)" "$(go env GOMODCACHE)" || true

  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true # older patch releases have known vulnerabilities in the standard library
          cache-dependency-path: "**/go.sum"
      - run: make vulncheck

  # The one job that branch protection has to require. A skipped job would count as passed, so it always runs.
  passed:
    if: always()
    needs: [lane, govulncheck]
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - run: test "$RESULTS" = "success success"
        env:
          RESULTS: ${{ join(needs.*.result, ' ') }}
