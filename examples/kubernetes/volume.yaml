# The volume for the scenario and the results, and a pod through which run.sh reaches it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: dynamo-sim, labels: { app: dynamo-sim } }
spec:
  # Pods on several nodes share it. If the default storage class cannot do that, add a `storageClassName` that can.
  accessModes: [ReadWriteMany]
  resources: { requests: { storage: 10Gi } }
---
apiVersion: v1
kind: Pod
metadata: { name: dynamo-sim-files, labels: { app: dynamo-sim } }
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: files
      image: IMAGE
      workingDir: /work
      command: [sleep, infinity]
      resources: { requests: { cpu: 100m, memory: 256Mi } }
      volumeMounts: [{ name: work, mountPath: /work }]
  volumes:
    - { name: work, persistentVolumeClaim: { claimName: dynamo-sim } }
