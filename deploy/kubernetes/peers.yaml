# Outside the pod template, so that adding members restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: queen-ts-peers
data:
  peers: 1=queen-ts-0.queen-ts-members:7400/queen-ts-0.queen-ts-members:6632,2=queen-ts-1.queen-ts-members:7400/queen-ts-1.queen-ts-members:6632,3=queen-ts-2.queen-ts-members:7400/queen-ts-2.queen-ts-members:6632
