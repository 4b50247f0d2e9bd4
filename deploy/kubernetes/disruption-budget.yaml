# Two of three make a majority, so one at a time may be away. rollout-guard.yaml applies this to rollouts.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: queen-ts
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: queen-ts
