{{- $name := include "queen-ts.name" . }}
{{- /* The key of each secret to generate, by its name. */}}
{{- $keys := dict }}
{{- if not .Values.raft.existingSecret }}{{ $_ := set $keys $name "raft-token" }}{{ end }}
{{- with include "queen-ts.generatedJwtSecret" . }}{{ $_ := set $keys . "secret" }}{{ end }}
{{- if include "queen-ts.hasJwt" . }}{{ $_ := set $keys (printf "%s-metrics" $name) "token" }}{{ end }}
{{- range $secret, $key := $keys }}
{{- $kept := lookup "v1" "Secret" $.Release.Namespace $secret }}
{{- if and $kept (ne (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $kept) $.Release.Name) }}
{{- /* The user has made it, and Helm would refuse to take it over. */}}
{{- /* Even an empty list has fields, so the lookup below is empty only without a cluster. */}}
{{- else if or $kept (lookup "v1" "Secret" $.Release.Namespace "") }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "queen-ts.labels" $ | nindent 4 }}
  annotations:
    # An upgrade must not change it under running members, nor an uninstall lose it.
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{- if $kept }}
  {{ $key }}: {{ index $kept.data $key }}
  {{- else }}
  {{ $key }}: {{ randAlphaNum 48 | b64enc }}
  {{- end }}
{{- else }}
# Rendered without a cluster: a generated value would replace the one that running members use. Create it once:
#   kubectl -n {{ $.Release.Namespace }} create secret generic {{ $secret }} --from-literal={{ $key }}="$(openssl rand -hex 32)"
{{- end }}
{{- end }}
