# Three brokers and three etcd members, for Kubernetes 1.28 or later; see docs/operations/kubernetes.md. Replace the two image names.
# This is the Helm chart with its default values, as packaging/kubernetes/render prints it.
---
# Anyone who can write to etcd controls the cluster.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: braid-etcd
  labels: {app.kubernetes.io/name: braid-etcd}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: braid-etcd}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [braid, braid-etcd]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: braid
  labels: {app.kubernetes.io/name: braid}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: braid}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: braid-etcd
  labels: {app.kubernetes.io/name: braid-etcd}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: braid-etcd}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "braid"
  labels: {app.kubernetes.io/name: braid}
---
apiVersion: v1
kind: Service
metadata:
  name: braid-etcd
  labels: {app.kubernetes.io/name: braid-etcd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # the members must find each other to form a quorum
  selector: {app.kubernetes.io/name: braid-etcd}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
# A pod gets a new address when it restarts, and DNS may still return the old one. This Service keeps its address.
apiVersion: v1
kind: Service
metadata:
  name: braid-etcd-client
  labels: {app.kubernetes.io/name: braid-etcd}
spec:
  publishNotReadyAddresses: true  # a member serves long before it is ready
  selector: {app.kubernetes.io/name: braid-etcd}
  ports:
    - {name: client, port: 2379}
---
apiVersion: v1
kind: Service
metadata:
  name: braid  # for bootstrapping
  labels: {app.kubernetes.io/name: braid, app.kubernetes.io/component: bootstrap}
spec:
  publishNotReadyAddresses: true  # a broker with a full disk is not ready, and clients must reach it to free space
  selector: {app.kubernetes.io/name: braid}
  ports:
    - {name: kafka, port: 9092}
---
apiVersion: v1
kind: Service
metadata:
  name: braid-brokers
  labels: {app.kubernetes.io/name: braid, app.kubernetes.io/component: brokers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a broker becomes ready by catching up, for which its peers must find it
  selector: {app.kubernetes.io/name: braid}
  ports:
    - {name: kafka, port: 9092}
    - {name: http, port: 9404}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: braid
  labels: {app.kubernetes.io/name: braid}
spec:
  serviceName: braid-brokers
  replicas: 3
  podManagementPolicy: Parallel  # after a full stop, a broker may need the others to become ready
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: braid}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: braid
    spec:
      enableServiceLinks: false  # a Service named kafka would add KAFKA_* variables, which are settings
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: "braid"
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: braid}
      containers:
        - name: braid
          image: registry.example/braid:0.7.0
          envFrom:
            - configMapRef: {name: braid-maintenance, optional: true}  # a variable in `env` would restart every broker
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).braid-brokers.$(POD_NAMESPACE).svc:9092
            - name: KAFKA_CLUSTER_ETCD_ENDPOINTS
              value: http://braid-etcd-client:2379,http://braid-etcd-0.braid-etcd:2379,http://braid-etcd-1.braid-etcd:2379,http://braid-etcd-2.braid-etcd:2379
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: http, containerPort: 9404}
          # The port responds only after recovery, which gets 30 minutes.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          # Not /readyz: a restart does not help a broker that is catching up or has a full disk.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It fails until the broker has rejoined its ISRs, which paces a rolling update.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: braid-etcd
  labels: {app.kubernetes.io/name: braid-etcd}
spec:
  serviceName: braid-etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: braid-etcd}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: braid-etcd
    spec:
      enableServiceLinks: false  # a Service named kafka would add KAFKA_* variables, which are settings
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: "kubernetes.io/hostname"
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: braid-etcd}
      containers:
        - name: etcd
          image: registry.example/braid-etcd:3.6
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          envFrom:
            - configMapRef: {name: braid-etcd-rejoin, optional: true}  # exists only while a member is replaced
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --advertise-client-urls=http://$(POD_NAME).braid-etcd:2379
            - --initial-advertise-peer-urls=http://$(POD_NAME).braid-etcd:2380
            - --initial-cluster=braid-etcd-0=http://braid-etcd-0.braid-etcd:2380,braid-etcd-1=http://braid-etcd-1.braid-etcd:2380,braid-etcd-2=http://braid-etcd-2.braid-etcd:2380
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          # No liveness probe: /health fails without a quorum, and a restart does not restore one.
          readinessProbe:
            httpGet: {path: /health, port: client}
            # The members find each other through DNS. The next one may stop only when the others know this one's new address.
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
