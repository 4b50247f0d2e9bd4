{{- if gt (int .Values.replicas) 1 }}
# A minority of members may be away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "queen-ts.name" . }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
  {{- if not (include "queen-ts.isGuarded" .) }}
  annotations:
    # The admission policy of an earlier revision stays, and reads this.
    queen-ts/rollout-guard: 'off'
  {{- end }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "queen-ts.selector" . | nindent 6 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# Clients may reach their ports, only members the port between members.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "queen-ts.name" . }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "queen-ts.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http
        {{- if (.Values.kafka).enabled }}
        - port: kafka
        {{- end }}
      {{- if or .Values.allowAnonymous .Values.networkPolicy.allowedNamespaces }}
      from:
        - podSelector: {}
        {{- range .Values.networkPolicy.allowedNamespaces }}
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: {{ quote . }} }
        {{- end }}
      {{- end }}
    - from:
        - podSelector:
            matchLabels: {{- include "queen-ts.selector" . | nindent 14 }}
      ports:
        - port: raft
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "queen-ts.name" . }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "queen-ts.selector" . | nindent 6 }}
      # Both services lead to every pod: one of them, or each figure is there twice.
      app.kubernetes.io/component: members
  endpoints:
    - port: http
      path: /metrics/prometheus
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if include "queen-ts.hasJwt" . }}
      authorization:
        credentials: { name: {{ include "queen-ts.name" . }}-metrics, key: token }
      {{- end }}
      {{- if (.Values.tls).existingSecret }}
      scheme: https
      {{- with .Values.serviceMonitor.tlsConfig }}
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- else }}
      tlsConfig:
        # Prometheus dials the address of a pod, which no certificate names.
        serverName: {{ include "queen-ts.name" . }}.{{ .Release.Namespace }}.svc
        ca:
          secret:
            name: {{ quote .Values.tls.existingSecret }}
            key: ca.crt
      {{- end }}
      {{- end }}
{{- end }}
