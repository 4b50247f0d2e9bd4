{{- define "queen-ts.name" -}}
{{- if contains "queen-ts" .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}{{ else }}{{ printf "%s-queen-ts" .Release.Name | trunc 40 | trimSuffix "-" }}{{ end -}}
{{- end }}

{{- define "queen-ts.selector" -}}
app.kubernetes.io/name: queen-ts
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* A version may be long and have a `+`, which a label may not. */ -}}
{{- define "queen-ts.labelValue" -}}
{{- regexReplaceAll "[^A-Za-z0-9._-]" . "_" | trunc 63 | trimAll "._-" | quote -}}
{{- end }}

{{- /* Without the chart's version, so that a new one alone restarts no pod. */ -}}
{{- define "queen-ts.podLabels" -}}
{{ include "queen-ts.selector" . }}
app.kubernetes.io/version: {{ include "queen-ts.labelValue" (toString (.Values.image.tag | default .Chart.AppVersion)) }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "queen-ts.labels" -}}
{{ include "queen-ts.podLabels" . }}
helm.sh/chart: {{ include "queen-ts.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end }}

{{- define "queen-ts.secret" -}}
{{- .Values.raft.existingSecret | default (include "queen-ts.name" .) -}}
{{- end }}

{{- /* id=raft/http of every member, as pods of the headless service are called. */ -}}
{{- define "queen-ts.peers" -}}
{{- $name := include "queen-ts.name" . -}}
{{- range $i := until (int .Values.replicas) -}}
{{- $host := printf "%s-%d.%s-members" $name $i $name -}}
{{- if $i }},{{ end }}{{ add1 $i }}={{ $host }}:{{ $.Values.raft.port }}/{{ $host }}:6632
{{- end -}}
{{- end }}

{{- /* The variables that the chart sets, as entries of a container's `env`. */ -}}
{{- define "queen-ts.env" -}}
{{- $address := .Values.listenAddress | default "::" -}}
- name: QUEEN_RAFT_REPLICATOR
  value: raft
# The first pod is node 1.
- name: QUEEN_RAFT_NODE_ID
  value: ordinal
- name: QUEEN_RAFT_PEERS
  valueFrom:
    configMapKeyRef: { name: {{ include "queen-ts.name" . }}-peers, key: peers }
- name: QUEEN_BIND_ADDR
  value: {{ quote $address }}
- name: QUEEN_RAFT_LISTEN
  value: "{{ eq $address "::" | ternary "[::]" $address }}:{{ .Values.raft.port }}"
- name: QUEEN_RAFT_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ include "queen-ts.secret" . | quote }}, key: raft-token }
{{- if (.Values.autoMembership).enabled }}
- name: QUEEN_RAFT_AUTO_JOIN
  value: 'true'
{{- if .Values.autoMembership.waitForThird }}
- name: QUEEN_RAFT_WAIT_FOR_THIRD
  value: 'true'
{{- end }}
{{- end }}
{{- if (.Values.kafka).enabled }}
{{- $own := printf "$(POD_NAME).%s-members.%s.svc:9092" (include "queen-ts.name" .) .Release.Namespace }}
{{- $advertised := .Values.kafka.advertisedAddress | default $own }}
{{- if and (gt (int .Values.replicas) 1) (not (contains "$(POD_NAME)" $advertised)) }}
{{- fail "kafka.advertisedAddress must contain $(POD_NAME): each member needs its own address" }}
{{- end }}
- name: QUEEN_KAFKA_EMBEDDED
  value: 'true'
- name: POD_NAME
  valueFrom:
    fieldRef: { fieldPath: metadata.name }
- name: QUEEN_KAFKA_ADVERTISED_ADDR
  value: {{ quote $advertised }}
{{- end }}
{{- with (.Values.standby).existingSecret }}
- name: QUEEN_LINK_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: link-token }
{{- end }}
{{- with (.Values.standby).source }}
- name: QUEEN_LINK_STANDBY
  value: 'true'
- name: QUEEN_LINK_SOURCE
  value: {{ join "," . | quote }}
- name: QUEEN_LINK_SOURCE_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ required "standby.source needs standby.existingSecret" $.Values.standby.existingSecret | quote }}, key: link-token }
{{- end }}
{{ include "queen-ts.securityEnv" . }}
{{- end }}

{{- /* On unless it is false: `helm upgrade --reuse-values` from an earlier chart does not have the value. */ -}}
{{- define "queen-ts.isGuarded" -}}
{{- if ne (toString (.Values.rolloutGuard).enabled) "false" }}true{{ end -}}
{{- end }}

{{- /*
Once a release has the guard's policy, every later revision renders it: Helm cannot roll back to a kept resource that the
current revision lacks. A release of chart 0.6.0 has no annotation that says so, but its budget does.
*/ -}}
{{- define "queen-ts.hasGuardPolicy" -}}
{{- $name := include "queen-ts.name" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $budget := lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace $name -}}
{{- $isWanted := and (include "queen-ts.isGuarded" .) (gt (int .Values.replicas) 1) -}}
{{- $isNoted := dig "metadata" "annotations" "queen-ts/guard-policy" "" $running -}}
{{- $isInUse := and $budget (ne (dig "metadata" "annotations" "queen-ts/rollout-guard" "" $budget) "off") -}}
{{- if and (or $isWanted $isNoted $isInUse) (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}true{{ end -}}
{{- end }}

{{- /* The members' `env`, with each name once: `extraEnv` overrides `env`, and both override the chart. */ -}}
{{- define "queen-ts.memberEnv" -}}
{{- $extra := dict }}
{{- range .Values.extraEnv }}{{ $_ := set $extra .name true }}{{ end }}
{{- range include "queen-ts.env" . | fromYamlArray }}
{{- if not (or (hasKey $extra .name) (hasKey ($.Values.env | default dict) .name)) }}
{{ list . | toYaml }}
{{- end }}
{{- end }}
{{- range $name, $value := .Values.env }}
{{- if not (hasKey $extra $name) }}
- name: {{ $name }}
  {{- /* Quoted as it is, 268435456 of a values file would be "2.68435456e+08". */}}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The resources of a job or a backup, from (root, CPU request, memory request, memory limit). A quota of CPU limits refuses a pod without one. */}}
{{- define "queen-ts.toolResources" -}}
{{- $values := (first .).Values }}
{{- $limits := dict "memory" (index . 3) }}
{{- if (($values.resources).limits).cpu }}{{ $_ := set $limits "cpu" "500m" }}{{ end }}
{{- $own := dict "requests" (dict "cpu" (index . 1) "memory" (index . 2)) "limits" $limits }}
{{- toJson (mergeOverwrite $own ($values.toolResources | default dict)) }}
{{- end }}
