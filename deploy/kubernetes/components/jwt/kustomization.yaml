# Clients need a JWT. Needs the secret queen-ts-jwt with the key `secret`.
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
                  - { name: JWT_ENABLED, value: 'true' }
                  - { name: JWT_SECRET_FILE, value: /etc/queen-ts/jwt/secret }
                volumeMounts:
                  - { name: jwt, mountPath: /etc/queen-ts/jwt, readOnly: true }
            volumes:
              - { name: jwt, secret: { secretName: queen-ts-jwt } }
