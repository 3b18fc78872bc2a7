#!/bin/sh
# Runs a sweep in the current namespace, copies its results to results/NAME/sweep, and exits with its status.
# Usage: [SHARDS=4] sh run.sh IMAGE NAME.json [DATA FILE BESIDE IT]...
# Name the image by its digest, because a retry must get the same build. After a failure, run this again to continue.
set -eu
: "${2:?usage: run.sh IMAGE NAME.json [DATA FILE BESIDE IT]...}"
image=$1 scenario=$(basename "$2")
shift
results=results/${scenario%.*}/sweep
pod=dynamo-sim-files
if [ -e "$results" ]; then
  echo "$results exists already: move or delete it first" >&2
  exit 4
fi

apply() {
  sed "s|IMAGE|$image|; s|SHARDS|${SHARDS:-4}|; s|SCENARIO|$scenario|" "$(dirname "$0")/$1" | kubectl apply -f -
}
reach_volume() {
  apply volume.yaml
  kubectl wait --for=condition=Ready --timeout=10m "pod/$pod"
}

kubectl delete job dynamo-sim --ignore-not-found --cascade=foreground
reach_volume
for file; do kubectl cp "$file" "$pod:/work/$(basename "$file")"; done
apply job.yaml
# `kubectl wait` takes one condition, and would wait in vain for a job that has failed.
while :; do
  conditions=$(kubectl get job dynamo-sim -o 'jsonpath={.status.conditions[?(@.status=="True")].type}')
  case $conditions in
    *Complete*) break ;;
    *Failed*)
      kubectl logs --selector job-name=dynamo-sim >&2
      echo "the job failed; to start over: kubectl delete job,pod,pvc --selector app=dynamo-sim" >&2
      exit 2
      ;;
  esac
  sleep 10
done

# The pod may have been evicted in the meantime.
reach_volume
# A violated expectation has results too.
status=0
# shellcheck disable=SC2016 # The shell in the pod expands it.
kubectl exec "$pod" -- sh -c 'exec dynamo-sim merge "$0" shard-* --out sweep' "$scenario" || status=$?
mkdir -p "$(dirname "$results")"
kubectl cp --retries=5 "$pod:sweep" "$results"
# The volume is deleted only once the results are here.
[ -f "$results/manifest.json" ] || exit 4
kubectl delete job,pod,pvc --selector app=dynamo-sim
exit "$status"
