{{- include "queen-ts.checkAccess" . -}}
{{- $certificates := include "queen-ts.certificates" . | fromYaml -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "queen-ts.name" . }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
  {{- if include "queen-ts.hasGuardPolicy" . }}
  annotations:
    queen-ts/guard-policy: rendered
  {{- end }}
spec:
  serviceName: {{ include "queen-ts.name" . }}-members
  replicas: {{ if (.Values.maintenance).enabled }}0{{ else }}{{ .Values.replicas }}{{ end }}
  # The first node is ready only once a majority runs.
  podManagementPolicy: Parallel
  # Also makes the controller try again shortly after a pod is ready, which resumes a held rollout.
  minReadySeconds: 3
  selector:
    matchLabels: {{- include "queen-ts.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "queen-ts.podLabels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "queen-ts.podSettings" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "queen-ts.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: queen-ts
          {{- include "queen-ts.containerSettings" . | nindent 10 }}
          ports:
            - name: http
              containerPort: 6632
            - name: raft
              containerPort: {{ .Values.raft.port }}
            {{- if (.Values.kafka).enabled }}
            - name: kafka
              containerPort: 9092
            {{- end }}
          env:
            {{- include "queen-ts.memberEnv" . | trim | nindent 12 }}
          # Loading the state of a million partitions takes seconds; a snapshot may take minutes.
          startupProbe:
            httpGet:
              path: /health/live
              port: http
              {{- if $certificates.tls }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /health/live
              port: http
              {{- if $certificates.tls }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /health
              port: http
              {{- if $certificates.tls }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              # Clients learn that this member leaves before it stops to listen.
              exec:
                command: ['sleep', '5']
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- range $name, $_ := $certificates }}
            - name: {{ $name }}
              mountPath: /etc/queen-ts/{{ $name }}
              readOnly: true
            {{- end }}
      {{- with $certificates }}
      volumes:
        {{- range $name, $secret := . }}
        - name: {{ $name }}
          secret:
            secretName: {{ quote $secret }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
