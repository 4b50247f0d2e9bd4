# HTTPS on the client port. Needs the secret queen-ts-tls with tls.crt and tls.key.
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
                  - { name: QUEEN_TLS_CERT, value: /etc/queen-ts/tls/tls.crt }
                  - { name: QUEEN_TLS_KEY, value: /etc/queen-ts/tls/tls.key }
                startupProbe: { httpGet: { scheme: HTTPS } }
                livenessProbe: { httpGet: { scheme: HTTPS } }
                readinessProbe: { httpGet: { scheme: HTTPS } }
                volumeMounts:
                  - { name: tls, mountPath: /etc/queen-ts/tls, readOnly: true }
            volumes:
              - { name: tls, secret: { secretName: queen-ts-tls } }
