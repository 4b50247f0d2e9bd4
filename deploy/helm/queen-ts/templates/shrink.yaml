{{- /* The lookup is empty only without a cluster. The output of `helm template` would run the job when it is applied. */ -}}
{{- if and (not (.Values.maintenance).enabled) (lookup "v1" "Secret" .Release.Namespace "") }}
{{- $name := include "queen-ts.name" . }}
{{- $peers := ((lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-peers" $name)).data).peers | default "" }}
{{- $count := len (splitList "," $peers) }}
{{- $resizes := and (.Values.autoMembership).enabled $peers (ne $count (int .Values.replicas)) }}
{{- $shrinks := and $resizes (gt $count (int .Values.replicas)) }}
{{- if and $shrinks (include "queen-ts.hasOwnJwtKey" .) (not .Values.autoMembership.existingSecret) }}
{{- fail "with a JWT key of your own, autoMembership.existingSecret must name a secret whose key `token` is an admin token" }}
{{- end }}
{{- $tls := (.Values.tls).existingSecret }}
# Sets the planned size, and removes members before their pods go. If it refuses, the upgrade or rollback stops, and Helm prints the job's log.
# A rollback runs the hooks that were stored with its target, so every revision has this one.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shrink
  labels: {{- include "queen-ts.toolLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if $resizes }},pre-upgrade{{ end }}
    # A job that Helm has given up must not remove members later.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  # The same for a Helm that was killed. It is Helm's default timeout.
  activeDeadlineSeconds: 300
  template:
    metadata:
      labels: {{- include "queen-ts.toolLabels" . | nindent 8 }}
    spec:
      {{- include "queen-ts.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: queen-ts
          {{- include "queen-ts.containerSettings" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              old=$(echo "$PEERS" | tr , ' ' | wc -w) new={{ int .Values.replicas }}
              [ "$old" -gt 0 ] && [ "$old" -ne "$new" ] || exit 0
              [ ! -s /etc/queen-ts/tls/ca.crt ] || export QUEEN_CA=/etc/queen-ts/tls/ca.crt
              {{ include "queen-ts.signToken" "shrink" }}
              # Pods above the planned size do not join. A rollback that removes no pod must also work while the cluster is down.
              plan() { queen-ts kv put queen-cluster size "$1" --ttl 1h || echo 'The planned size was not set.'; }
              plan "$new"
              [ "$old" -gt "$new" ] || exit 0
              queen-ts cluster shrink "$new" --yes || { plan "$old"; exit 1; }
          env:
            - name: PEERS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-peers, key: peers, optional: true }
            - name: QUEEN_URL
              value: {{ include "queen-ts.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
            {{- include "queen-ts.adminEnv" (dict "root" . "secret" (.Values.autoMembership).existingSecret "optional" true) | nindent 12 }}
          resources: {{ include "queen-ts.toolResources" (list $ "50m" "128Mi" "256Mi") }}
      {{- with $tls }}
          volumeMounts:
            - { name: tls, mountPath: /etc/queen-ts/tls, readOnly: true }
      volumes:
        - name: tls
          secret:
            secretName: {{ quote . }}
            optional: true
            items: [{ key: ca.crt, path: ca.crt }]
      {{- end }}
{{- end }}
