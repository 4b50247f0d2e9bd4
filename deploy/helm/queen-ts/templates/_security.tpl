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
{{- $hasJwtKey := or (.Values.jwt).existingSecret (.Values.jwt).jwksUrl }}
{{- if (.Values.jwt).enabled }}
{{- if not $hasJwtKey }}{{ fail "jwt.enabled needs jwt.existingSecret or jwt.jwksUrl" }}{{ end }}
- name: JWT_ENABLED
  value: "true"
- name: JWT_ALGORITHM
  value: {{ .Values.jwt.algorithm | default "HS256" | quote }}
{{- with .Values.jwt.jwksUrl }}
- name: JWT_JWKS_URL
  value: {{ quote . }}
{{- end }}
{{- with .Values.jwt.existingSecret }}
- name: JWT_SECRET
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: secret, optional: true }
- name: JWT_PUBLIC_KEY
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: public-key, optional: true }
{{- end }}
{{- else if $hasJwtKey }}
{{- fail "jwt has a key but is not enabled: set jwt.enabled=true, or clear jwt.existingSecret and jwt.jwksUrl" }}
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
