{{- if ((.Values.backup).continuous).enabled }}
{{- $name := include "queen-ts.name" . }}
{{- $own := .Values.backup.continuous }}
{{- if not (ternary .Values.backup.existingClaim (or $own.s3Secret $own.serviceAccountName) (empty $own.target)) }}
{{- fail "backup.continuous needs a target with its s3Secret or serviceAccountName, or else backup.existingClaim" }}
{{- end }}
{{- if and (include "queen-ts.hasOwnJwtKey" .) (not .Values.backup.existingSecret) }}
{{- fail "with a JWT key of your own, backup.existingSecret must name a secret whose key `token` is an admin token" }}
{{- end }}
{{- $tls := (.Values.tls).existingSecret }}
{{- $affinity := include "queen-ts.backupAffinity" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-continuous-backup
  labels: {{- include "queen-ts.toolLabels" . | nindent 4 }}
spec:
  # During a restore, nothing may be pruned.
  replicas: {{ if (.Values.maintenance).enabled }}0{{ else }}1{{ end }}
  strategy: { type: Recreate }
  selector:
    matchLabels:
      app.kubernetes.io/instance: {{ .Release.Name }}
      app.kubernetes.io/component: continuous-backup
  template:
    metadata:
      labels: {{- include "queen-ts.toolLabels" . | nindent 8 }}
        {{- if $affinity }}
        queen-ts/backup-claim: shared
        {{- end }}
        app.kubernetes.io/component: continuous-backup
    spec:
      {{- include "queen-ts.podSettings" . | nindent 6 }}
      {{- with $own.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $affinity }}
      affinity: {{- . | nindent 8 }}
      {{- end }}
      containers:
        - name: queen-ts
          {{- include "queen-ts.containerSettings" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              [ ! -s /etc/queen-ts/tls/ca.crt ] || export QUEEN_CA=/etc/queen-ts/tls/ca.crt
              {{ include "queen-ts.signToken" "backup" }}
              exec queen-ts backup follow "$TARGET" --keep {{ $own.keep | default "7d" }} --full-every {{ $own.fullEvery | default "1d" }}
          env:
            - name: TARGET
              value: {{ $own.target | default "/backups/continuous" | quote }}
            - name: QUEEN_URL
              value: {{ include "queen-ts.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
            {{- include "queen-ts.adminEnv" (dict "root" . "secret" .Values.backup.existingSecret) | nindent 12 }}
          {{- with $own.s3Secret }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
          {{- end }}
          resources: {{ include "queen-ts.toolResources" (list $ "200m" "256Mi" "1Gi") }}
          volumeMounts:
            {{- if not $own.target }}
            - { name: backups, mountPath: /backups }
            {{- end }}
            {{- if $tls }}
            - { name: tls, mountPath: /etc/queen-ts/tls, readOnly: true }
            {{- end }}
      volumes:
        {{- if not $own.target }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ quote .Values.backup.existingClaim }} }
        {{- end }}
        {{- with $tls }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            optional: true
            items: [{ key: ca.crt, path: ca.crt }]
        {{- end }}
{{- end }}
