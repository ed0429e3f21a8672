name: ci
# Every lane of .ci/run as a job of its own, and a search for known vulnerabilities.
on: [push, pull_request]
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      lanes: ${{ steps.list.outputs.lanes }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        shell: bash
        run: .ci/run --list | jq -Rnr '"lanes=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"

  lane:
    needs: list
    name: ${{ matrix.lane }}
    runs-on: ubuntu-latest
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        lane: ${{ fromJSON(needs.list.outputs.lanes) }}
    steps:
      - uses: actions/checkout@v4
        with:
          # These lanes build the releases from the history.
          fetch-depth: ${{ contains(fromJSON('["released", "revocations", "access"]'), matrix.lane) && '0' || '1' }}
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26" # any patch release; go.mod names the oldest that works
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - if: matrix.lane == 'scripts'
        run: pipx install ruff==0.16.9
      - if: contains(fromJSON('["packages", "image", "reproducible"]'), matrix.lane)
        uses: goreleaser/goreleaser-action@v6
        with:
          version: v2.11.2
          install-only: true
      - if: contains(fromJSON('["kubernetes", "certificates"]'), matrix.lane)
        uses: mamba-org/setup-micromamba@v2
      - run: |
          case $LANE in
          packages | image) sudo --preserve-env env "PATH=$PATH" .ci/run "$LANE" ;; # they run containers
          power) sudo --preserve-env env "PATH=$PATH" .ci/run "$LANE" ;; # it mounts file systems
          kubernetes) sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0 && .ci/run "$LANE" ;;
          *) .ci/run "$LANE" ;;
          esac
        env:
          LANE: ${{ matrix.lane }}

  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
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
