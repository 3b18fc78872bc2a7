#!/usr/bin/env bash
# The built-in profile of `check` with many seeds, then with each choice of the mechanisms that change what is promised.
# Nothing may fail. A number makes it smaller: scripts/campaign.sh 300 (the profile itself then takes ten times as many).
set -uo pipefail
cd "$(dirname "$0")/.."
seeds=${1:-2000}
program=${DYNAMO_SIM:-target/release/dynamo-sim}
[ -x "$program" ] || cargo build --release || exit 1
failed=0

# A name, the number of seeds, and what is set.
campaign() {
    local name=$1 count=$2
    shift 2
    local set=()
    for change in "$@"; do set+=(--set "$change"); done
    local status=0 printed
    # With nothing set it also asks for every mark, and that takes a thousand seeds.
    printed=$("$program" check --seeds "1..$count" "${set[@]+"${set[@]}"}" 2>&1) || status=$?
    if [ "$status" -eq 0 ]; then
        echo "held    $name, $count seeds"
    else
        echo "FAILED  $name, $count seeds (status $status)"
        printf '%s\n' "$printed" | grep -E '^(seed |coverage point |inconclusive)|error|seeds, ' | head -20
        failed=1
    fi
}

campaign "the profile" $((seeds * 10))

campaign "dotted" "$seeds" cluster.versioning=dotted
campaign "vector clocks" "$seeds" 'cluster.versioning={"vector_clock":{"max_entries":"unlimited"}}'
campaign "vector clocks of two entries" "$seeds" 'cluster.versioning={"vector_clock":{"max_entries":2}}'
campaign "merged vector clocks" "$seeds" \
    'cluster.versioning={"vector_clock":{"next":"merged","max_entries":"unlimited"}}'
for clock in node wall client lamport; do
    campaign "last write wins, clock of $clock" "$seeds" "cluster.versioning={\"last_write_wins\":{\"clock\":\"$clock\"}}"
done

campaign "tombstones for ever" "$seeds" 'cluster.deletes={"tombstone":{"keep":"forever"}}'
campaign "tombstones for 10 s" "$seeds" 'cluster.deletes={"tombstone":{"keep":"10s"}}'
campaign "deletes that leave nothing" "$seeds" cluster.deletes=remove
campaign "deletes that leave nothing, last write wins" "$seeds" cluster.deletes=remove \
    'cluster.versioning={"last_write_wins":{"clock":"node"}}'

campaign "strict quorums" "$seeds" cluster.replication.quorum=strict
campaign "strict quorums whose stand-ins keep hints" "$seeds" cluster.replication.quorum=strict \
    cluster.replication.stand_in_acks=ignore
campaign "strict quorums that refuse at once" "$seeds" cluster.replication.quorum=strict \
    cluster.coordination.unavailable=at_once
campaign "sloppy quorums" "$seeds" cluster.replication.quorum=sloppy

campaign "a coordinator's own copy does not count" "$seeds" cluster.replication.own_ack=ignore

campaign "residues instead of a ring" "$seeds" cluster.ring=modulo
campaign "strategy 1" "$seeds" 'cluster.ring={"random_tokens":{"per_node":8}}'
campaign "strategy 2" "$seeds" 'cluster.ring={"random_tokens_over_partitions":{"per_node":4,"partitions":64}}'
campaign "strategy 3" "$seeds" 'cluster.ring={"equal_partitions":{"per_node":8}}'

for node in serves waits; do
    campaign "a recovered node $node" "$seeds" "cluster.hints={\"scan_every\":\"5s\",\"recovered_node\":\"$node\"}"
    # Where every owner is needed, one that waits is missed.
    campaign "a recovered node $node, all owners read" "$seeds" \
        "cluster.hints={\"scan_every\":\"5s\",\"recovered_node\":\"$node\"}" cluster.replication.quorum=strict \
        cluster.replication.r=3 cluster.replication.w=1 cluster.detector=perfect chaos.slow=off chaos.link=off \
        'chaos.crash={}'
done

campaign "three racks" "$seeds" cluster.racks=3
campaign "capacities" "$seeds" \
    'cluster.nodes=[{"name":"n1","capacity":2},{"name":"n2","capacity":0.5},{"name":"n3"},{"name":"n4","capacity":2},{"name":"n5"},{"name":"n6","capacity":0.5}]'

# Five thousand seeds beside an observer that forgets nothing.
scripts/test.sh --quiet --test suite observer_independence:: -- --ignored || failed=1

exit $failed
