# Mutual TLS between members. Needs the secret queen-ts-peer-tls with tls.crt, tls.key and ca.crt.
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
                  - { name: QUEEN_RAFT_TLS_MODE, value: require }
                  - { name: QUEEN_RAFT_TLS_SERVER_NAME, value: queen-ts-members }
                  - { name: QUEEN_RAFT_TLS_CERT, value: /etc/queen-ts/peer-tls/tls.crt }
                  - { name: QUEEN_RAFT_TLS_KEY, value: /etc/queen-ts/peer-tls/tls.key }
                  - { name: QUEEN_RAFT_TLS_CA, value: /etc/queen-ts/peer-tls/ca.crt }
                volumeMounts:
                  - { name: peer-tls, mountPath: /etc/queen-ts/peer-tls, readOnly: true }
            volumes:
              - { name: peer-tls, secret: { secretName: queen-ts-peer-tls } }
