#!/bin/sh
# Submits a sweep as a job array, and a job that merges its shards into results/NAME/sweep.
# Usage: [SHARDS=4] sh submit.sh NAME.json [OPTION OF SBATCH]...
# Run it again to continue shards that were cancelled or ran out of time. Complete ones are left alone.
set -eu
scenario=${1:?usage: submit.sh NAME.json [OPTION OF SBATCH]...}
shift
name=$(basename "${scenario%.*}")
shards=${SHARDS:-4}
task=$(dirname "$0")/task.sh
dynamo-sim validate "$scenario"

array=$(sbatch --parsable --array="1-$shards" "$@" --job-name="$name" "$task" shard "$scenario" "results/$name" "$shards")
array=${array%%;*}
# Tasks of an earlier submission may still run or be requeued, so the merge waits for all jobs of this name.
jobs=$({ echo "$array" && squeue --me --name="$name" --noheader --format=%F; } | sort -u | paste -sd: -)
# The last --array counts, so there is one merge even if the options have another.
merge=$(sbatch --parsable "$@" --array=0 --job-name="$name" --dependency="afterany:$jobs" \
  "$task" merge "$scenario" "results/$name" "$shards")
echo "job $array simulates the shards, and job ${merge%%;*} merges them into results/$name/sweep"
