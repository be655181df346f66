# Three nodes with TLS, and their continuous backup. docs/cluster/containers.md says how to create the secrets.
apiVersion: v1
kind: Service
metadata:
  name: tesd
  labels: {app.kubernetes.io/name: tesd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the nodes need each other to become ready
  selector: {app.kubernetes.io/name: tesd}
  ports:
    - {name: https, port: 8001}
    - {name: raft, port: 9001}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tesd
  labels: {app.kubernetes.io/name: tesd}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/name: tesd}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tesd
  labels: {app.kubernetes.io/name: tesd}
spec:
  serviceName: tesd
  replicas: 3
  podManagementPolicy: Parallel # bootstrapping needs all nodes
  selector: {matchLabels: {app.kubernetes.io/name: tesd}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tesd}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app.kubernetes.io/name: tesd}}
      terminationGracePeriodSeconds: 90 # a node that stops first replaces a damaged snapshot
      containers:
        - name: tesd
          image: localhost/tesd:0.15.0
          env:
            - name: TESD_NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: TESD_PEERS, value: "tesd-0=tesd-0.tesd:9001,tesd-1=tesd-1.tesd:9001,tesd-2=tesd-2.tesd:9001"}
            - {name: TESD_TLS_CERT, value: /etc/tesd/$(TESD_NODE_ID).crt}
            - {name: TESD_TLS_KEY, value: /etc/tesd/$(TESD_NODE_ID).key}
            - {name: TESD_RAFT_TLS_CERT, value: /etc/tesd/$(TESD_NODE_ID).crt}
            - {name: TESD_RAFT_TLS_KEY, value: /etc/tesd/$(TESD_NODE_ID).key}
            - name: VERSION_SIGNING_KEY
              valueFrom: {secretKeyRef: {name: tesd-signing-key, key: key}}
            - name: VERSION_SIGNING_KEY_NEXT # only to rotate the key
              valueFrom: {secretKeyRef: {name: tesd-signing-key, key: next, optional: true}}
          ports:
            - {name: https, containerPort: 8001}
            - {name: raft, containerPort: 9001}
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 2
          resources: # enough for 100,000 releases; see docs/cluster/sizing.md
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tesd}
            - {name: certs, mountPath: /etc/tesd, readOnly: true}
      volumes:
        - name: certs
          secret: {secretName: tesd-certs, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 10Gi}}
---
# This pod waits until the secret tesd-backup exists. Give it storage that does not fail together with that of the nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tesd-backup
  labels: {app.kubernetes.io/name: tesd-backup}
spec:
  serviceName: tesd-backup
  replicas: 1
  selector: {matchLabels: {app.kubernetes.io/name: tesd-backup}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tesd-backup}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: backup
          image: localhost/tesd:0.15.0
          args: [backup, --follow, /var/lib/tesd]
          env:
            - {name: TESD_ENDPOINTS, value: "https://tesd-0.tesd:8001,https://tesd-1.tesd:8001,https://tesd-2.tesd:8001"}
            - name: TESD_TOKEN
              valueFrom: {secretKeyRef: {name: tesd-backup, key: token}}
            - {name: GOMEMLIMIT, value: 800MiB}
          resources: # the limit leaves room for "tesd backup --check" with 100,000 releases
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tesd}
            - {name: ca, mountPath: /etc/tesd, readOnly: true}
      volumes:
        - name: ca
          secret: {secretName: tesd-certs, items: [{key: ca.crt, path: ca.crt}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 10Gi}}
