# One pod for each shard. run.sh fills in the image, the scenario and the number of shards.
apiVersion: batch/v1
kind: Job
metadata: { name: dynamo-sim, labels: { app: dynamo-sim } }
spec:
  completionMode: Indexed
  completions: SHARDS
  parallelism: SHARDS
  # Each shard has its own retries. This field is stable since Kubernetes 1.33.
  backoffLimitPerIndex: 6
  podFailurePolicy:
    rules:
      # An eviction costs no retry.
      - { action: Ignore, onPodConditions: [{ type: DisruptionTarget, status: "True" }] }
      # No retry helps against a wrong scenario.
      - { action: FailJob, onExitCodes: { operator: In, values: [2] } }
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shard
          image: IMAGE
          workingDir: /work
          command: [sh, -c]
          args:
            - i=$((JOB_COMPLETION_INDEX + 1)); exec dynamo-sim sweep "SCENARIO" --quiet --resume --jobs 1 --shard "$i/SHARDS" --out "shard-$i"
          resources: { requests: { cpu: "1", memory: 256Mi } }
          volumeMounts: [{ name: work, mountPath: /work }]
      volumes:
        - { name: work, persistentVolumeClaim: { claimName: dynamo-sim } }
