#!/usr/bin/env bash
# Counts the instructions that a get or put takes, client, nodes and observers together, and how those of a whole run grow
# when one of its sizes is multiplied by ten. Unlike times they are the same to three digits whatever else the machine does;
# another compiler or kind of processor gives others. Fails where a figure is 3 % above that of benches/instructions.txt.
# --renew lowers the figures there. --raise also raises them: only for a mechanism that the case uses, named in the commit.
# A factor of growth may also rise by as much as its small run got cheaper: the large run is then allowed no more than before.
set -euo pipefail
cd "$(dirname "$0")/.."
known=benches/instructions.txt
if ! command -v valgrind >/dev/null; then
  echo "SKIPPED: valgrind is not installed, so no instructions were counted" >&2
  exit 0
fi
[ -n "${DYNAMO_SIM:-}" ] || cargo build --release --quiet
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export work
# Valgrind would spend a quarter of its time on the symbols.
strip -o "$work/dynamo-sim" "${DYNAMO_SIM:-./target/release/dynamo-sim}"

# Instructions and requests of a run with some overrides.
count() {
  local name=$1 change more=()
  local out=$work/$BASHPID-$RANDOM
  for change in "${@:2}"; do more+=(--set "$change"); done
  [ "$name" != everything ] || more+=(--set script.down.at=100ms)
  valgrind --tool=cachegrind --cache-sim=no --cachegrind-out-file=/dev/null "$work/dynamo-sim" run \
    "benches/$name.json" "${more[@]}" --quiet --out "$out" 2>"$out.log" >&2 ||
    { cat "$out.log" >&2; return 1; }
  sed -n 's/.*I *refs: *//p' "$out.log" | tr -d ,
  sed -n 's/.*"\(get\|put\)\.count": \([0-9]*\).*/\2/p' "$out/summary.json" |
    head -2 | awk '{ sum += $1 } END { print sum }'
}
export -f count

# The second half second alone: the first also has what every run costs.
steady() {
  local short long
  short=($(count "$1" "measure.judge=$2" duration=500ms))
  long=($(count "$1" "measure.judge=$2" duration=1s))
  printf '%-10s  judge %-8s  %d\n' "$1" "$2" $(((long[0] - short[0]) / (long[1] - short[1])))
}

# Usage: growth SIZE FILE PATH=TENFOLD... The instructions of the small run are in $small.
growth() {
  local large
  large=($(count "${@:2}"))
  awk -v size="$1" "BEGIN { printf \"%-10s  times %-8s  %.2f\\n\", \"growth\", size, ${large[0]} / $small }"
}

backlog() {
  local counts
  counts=($(count cost/backlog duration=50ms))
  small=${counts[0]} growth backlog cost/backlog duration=500ms
}

siblings() {
  local counts
  counts=($(count cost/siblings duration=3s))
  small=${counts[0]} growth siblings cost/siblings duration=30s
}

# Usage: longer SIZE FILE MILLISECONDS PATH=VALUE... A fault on one hot key, for ten times as long.
longer() {
  local counts file=../tests/data/growth/$2 more=('clients.u.keys={"uniform":{"count":1}}' script.0.at=100ms "${@:4}")
  counts=($(count "$file" "${more[@]}" "duration=$3ms" "script.0.for=$(($3 * 6 / 10))ms"))
  small=${counts[0]} growth "$1" "$file" "${more[@]}" "duration=${3}0ms" "script.0.for=$(($3 * 6))ms"
}

# Chaos with one step of a script, against chaos alone.
step() {
  local counts
  counts=($(count cost/chaos duration=10min))
  small=${counts[0]} growth step cost/chaos duration=10min 'script=[{"at":"1s","for":"1s","slow":{"nodes":"n1","network":2}}]'
}

# 300 scripted crashes against 30.
crashes() {
  local counts
  script_of() {
    seq "$1" | awk '{ printf "%s{\"at\":\"%dms\",\"for\":\"5ms\",\"crash\":{\"nodes\":\"n%d\"}}", (NR > 1 ? "," : "["), 10 * NR, NR % 10 + 1 } END { print "]" }'
  }
  counts=($(count cost/chaos chaos=null duration=4s "script=$(script_of 30)"))
  small=${counts[0]} growth crashes cost/chaos chaos=null duration=4s "script=$(script_of 300)"
}

# A join among 100 nodes of 256 tokens, against a crash.
joining() {
  local counts cluster=(chaos=null duration=2s store=scylladb-6 cluster.nodes=100 cluster.spares=1)
  counts=($(count cost/chaos "${cluster[@]}" 'script=[{"at":"1s","for":"1s","crash":{"nodes":"n2"}}]'))
  small=${counts[0]} growth join cost/chaos "${cluster[@]}" 'script=[{"at":"1s","join":{"node":"n101"}}]'
}

# Writers that never read, beside readers. Their contexts grow with the run.
writers() {
  local counts
  counts=($(count hot-key duration=4s))
  small=${counts[0]} growth writers hot-key duration=40s
}

# A base and a file with 4,000 named keys each, against 400.
extending() {
  local keys counts=()
  named() { seq "$1" "$2" | awk '{ printf "%s\n\"k%d\": { \"value\": \"v\" }", (NR > 1 ? "," : ""), $1 }'; }
  for keys in 400 4000; do
    echo "{ \"version\": 2, \"duration\": \"1ms\", \"cluster\": { \"nodes\": 3 }, \"keys\": { $(named 1 $keys) } }" >"$work/base.json"
    echo "{ \"extends\": \"base.json\", \"keys\": { $(named $((keys / 2 + 1)) $((keys * 3 / 2))) } }" >"$work/own.json"
    counts+=($(each extending file 1 validate "$work/own.json" | awk '{ print $4 }'))
  done
  awk "BEGIN { printf \"%-10s  times %-8s  %.2f\\n\", \"growth\", \"extends\", ${counts[1]} / ${counts[0]} }"
}

# Usage: tenfold SIZE COUNT GENERATOR COMMAND... A command on the generator's file of ten times COUNT items, against COUNT.
tenfold() {
  local items counts=()
  for items in "$2" "${2}0"; do
    "$3" "$items" >"$work/$1-$items"
    counts+=($(each "$1" file 1 "$4" "$work/$1-$items" "${@:5}" | awk '{ print $4 }'))
  done
  awk -v size="$1" "BEGIN { printf \"%-10s  times %-8s  %.2f\\n\", \"growth\", size, ${counts[1]} / ${counts[0]} }"
}

# A history of writes to one register, each of which is then read.
register_history() {
  seq "$1" | awk '{
    printf "{:process 0, :type :invoke, :f :write, :value %d}\n{:process 0, :type :ok, :f :write, :value %d}\n", $1, $1
    printf "{:process 1, :type :invoke, :f :read, :value nil}\n{:process 1, :type :ok, :f :read, :value %d}\n", $1
  }'
}

# The same, but every tenth write times out and takes effect.
timeout_history() {
  register_history "$1" | awk '/:f :write/ { sub(/:process 0/, ":process " 2 * writer) }
    /:ok, :f :write/ && ++writes % 10 == 0 { sub(/:ok/, ":info"); writer++ } { print }'
}

# A report of a run with 200 client groups, against 20.
groups() {
  local groups counts=()
  for groups in 20 200; do
    seq $groups | awk 'BEGIN { printf "{\"version\":2,\"duration\":\"200ms\",\"cluster\":{\"nodes\":5},\"clients\":[" }
      { printf "%s{\"name\":\"g%d\",\"rate\":\"50/s\"}", (NR > 1 ? "," : ""), $1 }
      END { print "],\"script\":[{\"at\":\"50ms\",\"for\":\"50ms\",\"crash\":\"n3\"}]}" }' >"$work/groups.json"
    "$work/dynamo-sim" run "$work/groups.json" --quiet --out "$work/groups-$groups" >&2
    counts+=($(each groups file 1 report "$work/groups-$groups" | awk '{ print $4 }'))
  done
  awk "BEGIN { printf \"%-10s  times %-8s  %.2f\\n\", \"growth\", \"groups\", ${counts[1]} / ${counts[0]} }"
}

# A scenario of scripted puts and gets.
scripted_operations() {
  seq "$1" | awk 'BEGIN { printf "{\"version\":2,\"cluster\":{\"nodes\":5},\"script\":[" } {
    action = $1 % 3 ? sprintf("\"get\":{\"key\":\"k%d\"}", $1 % 50) : sprintf("\"put\":{\"key\":\"k%d\",\"value\":\"v\"}", $1 % 50)
    printf "%s{\"at\":\"%dms\",\"client\":\"c%d\",%s}\n", (NR > 1 ? "," : ""), 10 * $1, $1 % 7, action
  } END { print "]}" }'
}

# Reads with many siblings at a node that resumes, in a run ten times as long.
resuming() {
  local counts
  counts=($(count cost/resume))
  small=${counts[0]} growth resume cost/resume duration=30s script.0.at=3s script.0.for=18s
}

# Deletes of a hot key whose tombstones expire, in an outage ten times as long.
deleting() {
  local counts
  counts=($(count cost/deletes))
  small=${counts[0]} growth deletes cost/deletes duration=40s script.0.for=36s
}

# Usage: each CASE UNIT COUNT ARGUMENT... The instructions of a whole command, for each of so many rows or runs. A check may
# find a violation, or use up its budget.
each() {
  valgrind --tool=cachegrind --cache-sim=no --cachegrind-out-file=/dev/null "$work/dynamo-sim" \
    "${@:4}" >"$work/$1.log" 2>&1 || [[ "$?$4" = [13]check ]] || { cat "$work/$1.log" >&2; return 1; }
  printf '%-10s  each  %-8s  %d\n' "$1" "$2" $(($(sed -n 's/.*I *refs: *//p' "$work/$1.log" | tr -d ,) / $3))
}
export -f steady growth backlog siblings longer step crashes joining writers extending resuming deleting each
export -f tenfold register_history timeout_history groups scripted_operations

awk 'BEGIN {
  print "at_ms,op,key,size_bytes"
  for (row = 0; row < 100000; row++) printf "%d.%d,%s,user%d,%d\n", row / 10, row % 10, row % 5 ? "get" : "put", row * 7919 % 10000, 100 + row % 1900
}' >"$work/trace.csv"
echo '{ "version": 1, "duration": "10s", "cluster": { "nodes": 5 },
  "clients": [{ "name": "u", "arrival": { "trace": { "file": "trace.csv" } } }] }' >"$work/trace.json"

counts=($(count cassandra))
export small=${counts[0]}
printf '%-10s  whole %-8s  %d\n' cassandra run $((small / counts[1])) >"$work/whole"

xargs -P 2 -L 1 bash -euc '"$0" "$@"' <<END | sort - "$work/whole" >"$work/now"
steady reference false
steady reference true
steady everything false
steady everything true
growth nodes cassandra cluster.nodes=120 script.up.join.node=n121
growth keys cassandra clients.app.keys.uniform.count=100000
growth tokens cassandra cluster.ring.random_tokens.per_node=160
growth duration cassandra duration=100s
growth faults cassandra script.down.repeat.times=10
backlog
siblings
longer outage outage 2000
longer split split 3000
longer pause wakes-up 1000
step
crashes
joining
writers
extending
resuming
deleting
tenfold register 1000 register_history history
tenfold timeouts 1000 timeout_history history
groups
tenfold script 400 scripted_operations run --quiet --force --out $work/script
each crashes fault 20000 validate benches/cost/many-crashes.json
each idle day 30 run benches/cost/idle.json --quiet --out $work/idle
each busy run 1 run benches/cost/busy.json --set duration=1s --quiet --out $work/busy
each passing seed 20 check benches/passing.json --seeds 20 --jobs 1
each regions search 1 check benches/cost/five-regions.json --exhaustive --faults 1 --budget 100 --jobs 1
each power seed 60 check benches/power.json --seeds 60 --jobs 1
each story seed 60 check benches/five-scripted.json --as-is --seeds 60 --jobs 1 --set settle=5s
each stories story 1000 check tests/data/check/stories/regions.json --exhaustive --faults 1 --budget 1000 --jobs 1
each reading row 100000 validate $work/trace.json
each trace second 2 trace quickstart --to 2s
each json second 1 trace quickstart --to 1s --format json
each sweep run 200 sweep benches/small-runs.json --seeds 100 --jobs 1 --quiet --out $work/sweep
END
awk -v mode="${1:-}" -v renewed="$work/renewed" '
  NR == FNR { before[$1, $3] = $4; next }
  {
    old = ($1, $3) in before ? before[$1, $3] : mode ? $4 : 0
    verdict = $4 <= 1.03 * old || mode == "--raise" ? "held" : "MORE"
    printf "%-10s  %s %-8s  %s, was %s: %s\n", $1, $2, $3, $4, old, verdict
    printf "%-10s  %s %-8s  %s\n", $1, $2, $3, ($4 < old || mode == "--raise" ? $4 : old) >renewed
    held += verdict == "held"
    if (verdict != "held") over = over sprintf("more than 3 %% above its figure: %s %s %s, %s against %s\n", $1, $2, $3, $4, old)
  }
  # Last, since the end of a log may be all that is shown.
  END { printf "%s", over; exit held < 38 }' "$known" "$work/now"
case ${1:-} in --renew | --raise) cp "$work/renewed" "$known" ;; esac
