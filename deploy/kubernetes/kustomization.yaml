# Three nodes as a StatefulSet. The secrets are yours to create, before or after:
#   kubectl create secret generic queen-ts --from-literal=raft-token="$(openssl rand -hex 32)"
#   kubectl create secret generic queen-ts-jwt --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply -k deploy/kubernetes
# Where the image is pulled from stands below: add `newName: registry.example.org/queen-ts`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - peers.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  - rollout-guard.yaml
  - network-policy.yaml
labels:
  - pairs:
      app.kubernetes.io/name: queen-ts
    includeSelectors: true
    includeTemplates: true
images:
  - name: queen-ts
    newTag: latest
