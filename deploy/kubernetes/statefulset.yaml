apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: queen-ts
spec:
  serviceName: queen-ts-members
  replicas: 3
  # The first node is ready only once a majority runs.
  podManagementPolicy: Parallel
  # Also makes the controller try again shortly after a pod is ready, which resumes a held rollout.
  minReadySeconds: 3
  template:
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      # Kubernetes would set a variable for each port of a service, named like settings of a node.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: queen-ts
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: queen-ts
      containers:
        - name: queen-ts
          image: queen-ts
          ports:
            - name: http
              containerPort: 6632
            - name: raft
              containerPort: 7400
          env:
            - name: QUEEN_RAFT_REPLICATOR
              value: raft
            # queen-ts-0 is node 1.
            - name: QUEEN_RAFT_NODE_ID
              value: ordinal
            - name: QUEEN_RAFT_PEERS
              valueFrom:
                configMapKeyRef:
                  name: queen-ts-peers
                  key: peers
            # IPv6 and IPv4.
            - name: QUEEN_BIND_ADDR
              value: '::'
            - name: QUEEN_RAFT_LISTEN
              value: '[::]:7400'
            - name: QUEEN_RAFT_TOKEN
              valueFrom:
                secretKeyRef:
                  name: queen-ts
                  key: raft-token
            - name: JWT_ENABLED
              value: 'true'
            - name: JWT_SECRET
              valueFrom:
                secretKeyRef:
                  name: queen-ts-jwt
                  key: secret
            # For Prometheus.
            - name: QUEEN_METRICS_TOKEN
              valueFrom:
                secretKeyRef:
                  name: queen-ts-metrics
                  key: token
                  optional: true
          # Loading the state of a million partitions takes seconds; a snapshot may take minutes.
          startupProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /health
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              # Clients learn that this member leaves before it stops to listen.
              exec:
                command: ['sleep', '5']
          resources:
            requests:
              cpu: '1'
              memory: 1Gi
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
