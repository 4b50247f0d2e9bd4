{{- if (.Values.backup).enabled }}
{{- $name := include "queen-ts.name" . }}
{{- if not .Values.backup.existingClaim }}
{{- fail "backup.enabled needs backup.existingClaim, the volume claim that receives the files" }}
{{- end }}
{{- if and (include "queen-ts.hasOwnJwtKey" .) (not .Values.backup.existingSecret) }}
{{- fail "with a JWT key of your own, backup.existingSecret must name a secret whose key `token` is an admin token" }}
{{- end }}
{{- $tls := (.Values.tls).existingSecret }}
{{- $affinity := include "queen-ts.backupAffinity" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "queen-ts.toolLabels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | default "0 3 * * *" | quote }}
  concurrencyPolicy: Forbid
  # During a restore, no backup may push an older one out.
  suspend: {{ (.Values.maintenance).enabled | default false }}
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: {{- include "queen-ts.toolLabels" . | nindent 12 }}
            {{- if $affinity }}
            queen-ts/backup-claim: shared
            {{- end }}
        spec:
          {{- include "queen-ts.podSettings" . | nindent 10 }}
          {{- with $affinity }}
          affinity: {{- . | nindent 12 }}
          {{- end }}
          restartPolicy: Never
          containers:
            - name: queen-ts
              {{- include "queen-ts.containerSettings" . | nindent 14 }}
              # Old files are deleted only after the new one is complete.
              command:
                - sh
                - -ec
                - |
                  [ ! -s /etc/queen-ts/tls/ca.crt ] || export QUEEN_CA=/etc/queen-ts/tls/ca.crt
                  {{ include "queen-ts.signToken" "backup" }}
                  cd /backups
                  rm -f {{ $name }}-2*Z.backup*.partial
                  queen-ts backup create "{{ $name }}-$(date -u +%Y%m%dT%H%M%SZ).backup"
                  ls -r {{ $name }}-2*Z.backup | tail -n +{{ .Values.backup.keep | default 7 | add1 }} | xargs -r rm
              env:
                - name: QUEEN_URL
                  value: {{ include "queen-ts.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
                {{- include "queen-ts.adminEnv" (dict "root" . "secret" .Values.backup.existingSecret) | nindent 16 }}
              resources: {{ include "queen-ts.toolResources" (list $ "100m" "128Mi" "512Mi") }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- if $tls }}
                - { name: tls, mountPath: /etc/queen-ts/tls, readOnly: true }
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote .Values.backup.existingClaim }} }
            {{- with $tls }}
            # Without the private key. A certificate of a public authority comes with no `ca.crt`.
            - name: tls
              secret:
                secretName: {{ quote . }}
                optional: true
                items: [{ key: ca.crt, path: ca.crt }]
            {{- end }}
{{- end }}
