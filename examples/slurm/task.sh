#!/bin/sh
# The batch script that submit.sh submits. Its options override these.
#SBATCH --cpus-per-task=1
#SBATCH --time=01:00:00
#SBATCH --requeue
set -eu
# The number of shards is an argument, because SLURM_ARRAY_TASK_COUNT is smaller when only some are retried.
step=$1 scenario=$2 results=$3 shards=$4
if [ "$step" = merge ]; then
  exec dynamo-sim merge "$scenario" "$results"/shard-*-of-"$shards" --out "$results/sweep"
fi
exec dynamo-sim sweep "$scenario" --quiet --resume --jobs "$SLURM_CPUS_PER_TASK" \
  --shard "$SLURM_ARRAY_TASK_ID/$shards" --out "$results/shard-$SLURM_ARRAY_TASK_ID-of-$shards"
