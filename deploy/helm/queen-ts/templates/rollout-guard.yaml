{{- /* On unless it is false: `helm upgrade --reuse-values` from an earlier chart does not have the value. */}}
{{- $isEnabled := ne (toString (.Values.rolloutGuard).enabled) "false" }}
{{- if and $isEnabled (gt (int .Values.replicas) 1) (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
{{- $name := include "queen-ts.name" . }}
{{- $policy := printf "%s-rollout.%s" $name .Release.Namespace }}
# A StatefulSet with parallel pod management deletes its highest pod even while a lower one is down, and
# ignores disruption budgets. This policy makes it obey the budget. Other deletions are not affected.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
spec:
  # A broken policy must not block the deletion of pods.
  failurePolicy: Ignore
  paramKind:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: [v1]
        operations: [DELETE]
        resources: [pods]
    objectSelector:
      matchLabels: {{- include "queen-ts.selector" . | nindent 8 }}
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username in
        ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: of-a-ready-member
      expression: >-
        oldObject.metadata.?generateName.orValue('') == '{{ $name }}-' &&
        oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
  validations:
    - expression: params.status.disruptionsAllowed > 0
      message: another member is down; the rollout continues when every pod is ready
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
  # The budget of this name in the pod's namespace.
  paramRef:
    name: {{ $name }}
    parameterNotFoundAction: Allow
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ quote .Release.Namespace }}
{{- end }}
