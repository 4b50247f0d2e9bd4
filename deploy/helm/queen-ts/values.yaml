# Members of the cluster: 1, 3 or 5. Changing it later needs the membership routes, too.
replicas: 3

image:
  repository: queen-ts
  # Empty: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

raft:
  # Secret with the key `raft-token`. Empty: the chart makes one, once, and keeps it.
  existingSecret: ''
  port: 7400

service:
  type: ClusterIP
  port: 6632
  annotations: {}

storage:
  size: 20Gi
  # Empty: the cluster's default class.
  className: ''

resources:
  requests:
    cpu: '1'
    memory: 1Gi
  limits:
    memory: 4Gi

# Further environment of the nodes, as in docs/reference/configuration.md.
env: {}
# The same from secrets or config maps, as entries of a container's `env`.
extraEnv: []

networkPolicy:
  enabled: true

# Needs the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s

podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''
terminationGracePeriodSeconds: 45
