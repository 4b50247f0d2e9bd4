# Members of the cluster: 1, 3 or 5. Changing it later needs `autoMembership`, or the commands of `queen-ts cluster`.
replicas: 3

# A change of `replicas` adds or removes the members, and a pod that has lost its volume replaces itself.
autoMembership:
  enabled: false
  # When one member grows to three, the second votes only once the third has arrived. Two voters stop if either does.
  waitForThird: false
  # With a JWT key of your own: Secret whose key `token` is an admin token, for the job that removes members. Rollbacks use it too.
  existingSecret: ''

image:
  repository: queen-ts
  # Empty: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

raft:
  # Secret with the key `raft-token`. Empty: `helm install` generates one and keeps it.
  # `helm template`, and so Argo CD, generates none: create the secret yourself.
  existingSecret: ''
  port: 7400

# Where nodes listen for clients and members. `::` is IPv6 and IPv4; `0.0.0.0` is IPv4 only.
listenAddress: '::'

# Holds a rollout while another member is down. It is a ValidatingAdmissionPolicy, which needs
# Kubernetes 1.30 and the right to create that cluster-wide resource. Once created it is never
# deleted; `false` makes it allow everything.
rolloutGuard:
  enabled: true

# HTTPS on the client port.
tls:
  # Secret with the keys `tls.crt` and `tls.key`. Empty: plain HTTP.
  existingSecret: ''

# Mutual TLS between members.
peerTls:
  # Secret with the keys `tls.crt`, `tls.key` and `ca.crt`, shared by all members. Empty: plaintext.
  existingSecret: ''
  # In a running cluster go through accept, dial and require, with one finished rollout for each.
  mode: require
  # The name that the certificate is issued for.
  serverName: queen-ts-members

# Authentication of clients. The other JWT variables go into `env`.
jwt:
  # Unset, it is on, but an upgrade that would lock out the clients of a running release is refused.
  # `false` also needs `allowAnonymous`.
  enabled: null
  algorithm: HS256
  # Secret with the key `secret` (HMAC) or `public-key` (PEM). Not needed with `jwksUrl`.
  # Empty: `helm install` generates the secret <name>-jwt and keeps it. `helm template` generates none.
  existingSecret: ''
  # This and a public key need `env.JWT_AUDIENCE`.
  jwksUrl: ''

# With `jwt.enabled: false`: confirms that every pod that the network policy admits has full access.
allowAnonymous: false

# Encryption at rest.
encryption:
  # Secret with the key `key` and, during and after a rotation, `read-keys`.
  existingSecret: ''

# A standby cluster (docs/operating/standby.md).
standby:
  # At both sites: Secret with the key `link-token`.
  existingSecret: ''
  # At the standby: the client URLs of the source. Empty volumes are seeded from there.
  source: []
  # At the standby, if a private authority signed the source's certificate: Secret with the key `ca.crt`.
  caSecret: ''

# The Kafka port, 9092. Clients start at the service, and are then sent to each member.
kafka:
  enabled: false
  # The host:port at which clients reach one member. $(POD_NAME) is the name of its pod.
  # Empty: the pod's own DNS name, which works only inside the Kubernetes cluster.
  advertisedAddress: ''

service:
  type: ClusterIP
  port: 6632
  annotations: {}

storage:
  size: 20Gi
  # Empty: the cluster's default class.
  className: ''

# A CronJob that writes backups to a volume.
backup:
  enabled: false
  # Name of the volume claim. Create it yourself, so that it outlives the release.
  existingClaim: ''
  schedule: '0 3 * * *'
  # How many of the newest files stay.
  keep: 7
  # Secret whose key `token` is an admin token. Needed with a JWT key of your own.
  existingSecret: ''
  # A continuous backup, with or without the scheduled one. It uses the claim and the token above.
  continuous:
    enabled: false
    # s3://bucket/prefix. If it is empty, the backup goes to the folder `continuous` of the claim.
    target: ''
    # Secret with the variables AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_REGION or AWS_ENDPOINT_URL.
    s3Secret: ''
    # An existing service account with a role for the bucket (IRSA or EKS Pod Identity). It replaces the keys.
    serviceAccountName: ''
    keep: 7d
    fullEvery: 1d

# Stops every member, and starts a pod with the volume of one of them, to recover or restore there.
maintenance:
  enabled: false
  # The number in the name of that member's pod.
  ordinal: 0

# A node fits its budgets and its threads to the limits.
resources:
  requests:
    cpu: '1'
    memory: 1Gi
  limits:
    memory: 4Gi
# Overrides the small requests and limits of the scale-down job and the backups. They have a CPU limit of 500m if the nodes have one.
toolResources: {}

# Further environment of the nodes, as in docs/reference/configuration.md. It overrides the chart's.
env: {}
# The same from secrets or config maps, as entries of a container's `env`.
extraEnv: []

networkPolicy:
  enabled: true
  # Clients may connect from these namespaces and the release's own. Empty: with JWT from anywhere, else only from its own.
  allowedNamespaces: []

# Needs the Prometheus operator. With JWT it sends the token in the secret <name>-metrics, which is generated like <name>-jwt.
serviceMonitor:
  enabled: false
  # For the selector of your Prometheus. kube-prometheus-stack wants `release: <its release name>`.
  labels: {}
  interval: 15s
  # With TLS. Empty: trust `ca.crt` of the TLS secret, and expect the name <service>.<namespace>.svc.
  tlsConfig: {}

# The alert rules of files/alerts.yaml, for this release. Needs `serviceMonitor.enabled`.
prometheusRule:
  enabled: false
  # For the rule selector of your Prometheus.
  labels: {}

# files/dashboard.json as a ConfigMap for Grafana's sidecar.
grafanaDashboard:
  enabled: false
  # Empty: `grafana_dashboard: '1'`, which the sidecar looks for by default.
  labels: {}

# Replaces the default, which runs as user and group 1000. OpenShift assigns the ids itself, so there
# use { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }.
podSecurityContext: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''
terminationGracePeriodSeconds: 45
