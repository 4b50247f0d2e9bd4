{{- if include "queen-ts.hasGuardPolicy" . }}
{{- $name := include "queen-ts.name" . }}
{{- $policy := printf "%s-rollout.%s" $name .Release.Namespace }}
# A StatefulSet with parallel pod management deletes its highest pod even while a lower one is down, and
# ignores disruption budgets. This policy makes it obey the budget. Other deletions are not affected.
# Never delete it: once no binding refers to a budget, the API server sees no more changes of budgets
# until it restarts (docs/internals/adr/0034-rollouts-obey-the-budget.md).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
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
    # A StatefulSet that is scaled to 0 expects no pods, and its budget allows no disruption.
    - expression: >-
        params.status.disruptionsAllowed > 0 || params.status.expectedPods == 0 ||
        params.metadata.?annotations[?'queen-ts/rollout-guard'].orValue('') == 'off'
      message: another member is down; the rollout continues when every pod is ready
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "queen-ts.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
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
