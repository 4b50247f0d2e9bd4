# Outside the pod template, so that a change of `replicas` restarts no pod. Running members learn new
# addresses from the membership.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "queen-ts.name" . }}-peers
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
data:
  peers: {{ include "queen-ts.peers" . }}
