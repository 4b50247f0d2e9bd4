{{- /*
TLS, JWT and encryption keys. Sections are read in parentheses, and defaults are repeated, because
`helm upgrade --reuse-values` from an earlier chart does not have them.
*/ -}}

{{- define "queen-ts.scheme" -}}
{{- if (.Values.tls).existingSecret }}https{{ else }}http{{ end -}}
{{- end }}

{{- /* Secrets by the name of their volume. They are mounted without subPath, which would hide renewals. */ -}}
{{- define "queen-ts.certificates" -}}
{{- with (.Values.tls).existingSecret }}
tls: {{ quote . }}
{{- end }}
{{- with (.Values.peerTls).existingSecret }}
peer-tls: {{ quote . }}
{{- end }}
{{- with (.Values.standby).caSecret }}
source-ca: {{ quote . }}
{{- end }}
{{- end }}

{{- define "queen-ts.securityEnv" -}}
{{- if (.Values.tls).existingSecret }}
- name: QUEEN_TLS_CERT
  value: /etc/queen-ts/tls/tls.crt
- name: QUEEN_TLS_KEY
  value: /etc/queen-ts/tls/tls.key
{{- end }}
{{- if (.Values.peerTls).existingSecret }}
- name: QUEEN_RAFT_TLS_MODE
  value: {{ .Values.peerTls.mode | default "require" | quote }}
- name: QUEEN_RAFT_TLS_SERVER_NAME
  value: {{ .Values.peerTls.serverName | default "queen-ts-members" | quote }}
- name: QUEEN_RAFT_TLS_CERT
  value: /etc/queen-ts/peer-tls/tls.crt
- name: QUEEN_RAFT_TLS_KEY
  value: /etc/queen-ts/peer-tls/tls.key
- name: QUEEN_RAFT_TLS_CA
  value: /etc/queen-ts/peer-tls/ca.crt
{{- end }}
{{- if (.Values.standby).caSecret }}
- name: QUEEN_LINK_SOURCE_CA
  value: /etc/queen-ts/source-ca/ca.crt
{{- end }}
{{- if include "queen-ts.hasJwt" . }}
- name: JWT_ENABLED
  value: "true"
{{ include "queen-ts.jwtEnv" . }}
- name: QUEEN_METRICS_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ include "queen-ts.name" . }}-metrics, key: token, optional: true }
{{- else }}
- name: JWT_ENABLED
  value: "false"
- name: QUEEN_ALLOW_ANONYMOUS
  value: "true"
{{- end }}
{{- with (.Values.encryption).existingSecret }}
- name: QUEEN_ENCRYPTION_KEY
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: key }
- name: QUEEN_ENCRYPTION_READ_KEYS
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: read-keys, optional: true }
{{- end }}
{{- end }}

{{- define "queen-ts.hasJwt" -}}
{{- if ne (toString (.Values.jwt).enabled) "false" }}true{{ end -}}
{{- end }}

{{- /* The name of the secret that the chart generates; empty without JWT, or with a key of the user's. */ -}}
{{- define "queen-ts.generatedJwtSecret" -}}
{{- if and (include "queen-ts.hasJwt" .) (not (include "queen-ts.hasOwnJwtKey" .)) }}{{ include "queen-ts.name" . }}-jwt{{ end -}}
{{- end }}

{{- define "queen-ts.jwtEnv" -}}
- name: JWT_ALGORITHM
  value: {{ (.Values.jwt).algorithm | default "HS256" | quote }}
{{- with (.Values.jwt).jwksUrl }}
- name: JWT_JWKS_URL
  value: {{ quote . }}
{{- end }}
{{- with (.Values.jwt).existingSecret }}
- name: JWT_SECRET
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: secret, optional: true }
- name: JWT_PUBLIC_KEY
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: public-key, optional: true }
{{- end }}
{{- with include "queen-ts.generatedJwtSecret" . }}
- name: JWT_SECRET
  valueFrom:
    secretKeyRef: { name: {{ . }}, key: secret }
{{- end }}
{{- end }}

{{- /* Fails, before anything has changed, if the values would open a release or lock its clients out by accident. */ -}}
{{- define "queen-ts.checkAccess" -}}
{{- $name := include "queen-ts.name" . }}
{{- $open := "jwt.enabled=false,allowAnonymous=true, and list the other namespaces of clients in networkPolicy.allowedNamespaces" }}
{{- $closed := "give the clients tokens first (deploy/README.md#turn-on-authentication), and set jwt.enabled=true" }}
{{- if not (include "queen-ts.hasJwt" .) }}
{{- if include "queen-ts.hasOwnJwtKey" . }}
{{- fail "jwt has a key but is not enabled: set jwt.enabled=true, or clear jwt.existingSecret and jwt.jwksUrl" }}
{{- else if not .Values.allowAnonymous }}
{{- fail (printf "without JWT, every pod that reaches a node has full access. Either %s. Or set %s" $closed $open) }}
{{- end }}
{{- else if .Values.allowAnonymous }}
{{- fail "allowAnonymous needs jwt.enabled=false: set that, or allowAnonymous=false" }}
{{- else if and (include "queen-ts.generatedJwtSecret" .) (not (.Values.jwt).enabled) }}
{{- $running := (lookup "apps/v1" "StatefulSet" .Release.Namespace $name).spec }}
{{- if and $running (not (contains (printf "\"name\":\"%s-jwt\"" $name) (toJson $running))) }}
{{- fail (printf "this upgrade would generate a JWT secret, for which no client of the running release has a token. Name its key in jwt.existingSecret or jwt.jwksUrl. If it has none, %s; or set %s" $closed $open) }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
How a job gets an admin token, as entries of `env`: from the Secret `secret`, or else it signs one with the generated
key. `queen-ts token` follows the same JWT variables as the members. `optional` is for a hook, which runs before the
secrets of its own upgrade exist.
*/ -}}
{{- define "queen-ts.adminEnv" -}}
{{- if .secret }}
- name: QUEEN_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ quote .secret }}, key: token{{ if .optional }}, optional: true{{ end }} }
{{- else if include "queen-ts.generatedJwtSecret" .root }}
{{- range include "queen-ts.memberEnv" .root | fromYamlArray }}
{{- if hasPrefix "JWT_" .name }}
{{- if and $.optional (.valueFrom).secretKeyRef }}{{ $_ := set .valueFrom.secretKeyRef "optional" true }}{{ end }}
{{ list . | toYaml }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The line of a job's script that goes with `queen-ts.adminEnv`. The token lives only in that process. */ -}}
{{- define "queen-ts.signToken" -}}
[ -z "${JWT_SECRET:-}" ] || export QUEEN_TOKEN="$(queen-ts token --role admin --subject {{ . }} --expires-in never)"
{{- end }}

{{- /* Whether jobs need a token that only the user can give them. */ -}}
{{- define "queen-ts.hasOwnJwtKey" -}}
{{- if or (.Values.jwt).existingSecret (.Values.jwt).jwksUrl }}true{{ end -}}
{{- end }}
