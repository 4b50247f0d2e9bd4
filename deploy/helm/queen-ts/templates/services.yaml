apiVersion: v1
kind: Service
metadata:
  name: {{ include "queen-ts.name" . }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "queen-ts.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.service.port }}
      targetPort: http
      {{- if (.Values.tls).existingSecret }}
      appProtocol: https
      {{- end }}
    {{- if (.Values.kafka).enabled }}
    - name: kafka
      port: 9092
      targetPort: kafka
    {{- end }}
---
# A name for each member, also while it is not ready, or a cluster could never be founded.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "queen-ts.name" . }}-members
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "queen-ts.selector" . | nindent 4 }}
  ports:
    - name: http
      port: 6632
      targetPort: http
      {{- if (.Values.tls).existingSecret }}
      appProtocol: https
      {{- end }}
    - name: raft
      port: {{ .Values.raft.port }}
      targetPort: raft
    {{- if (.Values.kafka).enabled }}
    - name: kafka
      port: 9092
      targetPort: kafka
    {{- end }}
