# No authentication: every pod of this namespace has full access. For other namespaces, add to `from` below.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: queen-ts
      spec:
        template:
          spec:
            containers:
              - name: queen-ts
                env:
                  - { name: JWT_ENABLED, value: 'false' }
                  - { name: QUEEN_ALLOW_ANONYMOUS, value: 'true' }
                  - { name: JWT_SECRET, $patch: delete }
  - target: { kind: NetworkPolicy, name: queen-ts }
    patch: |-
      - op: add
        path: /spec/ingress/0/from
        value: [{ podSelector: {} }]
