{{- if not .Values.raft.existingSecret }}
{{- $name := include "queen-ts.name" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name }}
{{- /* Even an empty list has fields, so the second lookup is empty only without a cluster. */}}
{{- if or $kept (lookup "v1" "Secret" .Release.Namespace "") }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
  annotations:
    # An upgrade must not change it under running members, nor an uninstall lose it.
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{- if $kept }}
  raft-token: {{ index $kept.data "raft-token" }}
  {{- else }}
  raft-token: {{ randAlphaNum 48 | b64enc }}
  {{- end }}
{{- else }}
# Rendered without a cluster: a generated token would replace the one that running members use.
# Pods wait until the secret exists. Create it once:
#   kubectl -n {{ .Release.Namespace }} create secret generic {{ $name }} --from-literal=raft-token="$(openssl rand -hex 32)"
{{- end }}
{{- end }}
