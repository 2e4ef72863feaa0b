# docs/operations/kubernetes.md is the guide to these values.

# For a parent chart that lists this one with `condition: braid.enabled`.
enabled: true

# The prefix of all names, instead of one from the release's name. An installation keeps its volumes only while it stays the same.
fullnameOverride: ""

# The number of brokers. Drain a broker before you remove it.
replicas: 3

image:
  registry: registry.example  # the prefix of both images' names; it may include a path, or be empty
  name: braid
  tag: ""  # by default, the chart's appVersion
  pullPolicy: ""  # for both images: Always, IfNotPresent or Never
  pullSecrets: []  # names of Secrets

# Broker settings, such as `num.partitions: 6`. A change restarts the brokers one at a time.
# With three brokers or more, default.replication.factor is 3 and min.insync.replicas is 2 unless you set them.
config: {}

# Further environment variables of the brokers, as in a container's `env`.
extraEnv: []

# Names of further Secrets. Each is mounted at /etc/braid/secrets/NAME, and a setting can use ${dir:/etc/braid/secrets/NAME:KEY}.
extraSecrets: []

# Further volumes of the brokers, as in a pod's `volumes` and a container's `volumeMounts`.
extraVolumes: []
extraVolumeMounts: []

# The brokers' account. Its annotations can give them a cloud role for tiered storage.
serviceAccount:
  create: true
  name: ""  # by default, the name of the brokers' StatefulSet, or `default` if the chart creates no account
  annotations: {}

storage:
  layout: ""  # hybrid (the default), shared-log or log-per-partition; see docs/guides/layouts.md
  className: ""  # by default, the cluster's default class
  size: 100Gi

resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# It must cover a hand-over and a drain, of up to stop.drain.max.ms each.
terminationGracePeriodSeconds: 60

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}

# A node label, such as topology.kubernetes.io/zone. The brokers are spread over its values, and each takes its node's value as broker.rack.
rackLabel: ""

# For all pods. Where the platform assigns user ids, set runAsUser and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

tls:
  secretName: ""  # a Secret with tls.crt, tls.key and ca.crt; it enables TLS on the Kafka listeners

sasl:
  secretName: ""  # a Secret with the username and password of the administrator; it enables SCRAM-SHA-512 and ACLs
  recovery: false  # also accepts the Secret's current password, with PLAIN, so that you can store it as the SCRAM password

# A pod in maintenance runs no broker, so that offline commands can use its volume. A change takes effect when you delete the pod.
maintenance:
  enabled: false
  brokers: []  # their ids; by default, all

# Access from outside the Kubernetes cluster, through one Service for each broker. In host and annotations, {id} stands for the broker's id.
external:
  type: ""  # NodePort or LoadBalancer
  host: ""  # the name that clients connect to; with NodePort, by default the IP address of the broker's node
  firstNodePort: 30092  # with NodePort, the port of broker 0; broker 1 has the next one
  annotations: {}
  loadBalancerSourceRanges: []

etcd:
  # The URLs of an existing etcd, which replaces the bundled one.
  endpoints: []
  tlsSecretName: ""  # a Secret with the client's tls.crt and tls.key for those endpoints, and their ca.crt

  # The members of the bundled etcd, which cannot be changed later. With 0 and no endpoints, Braid runs as a single broker.
  replicas: 3
  image:
    name: braid-etcd
    tag: "3.6"
  storage:
    className: ""
    size: 8Gi
  resources:
    requests: {cpu: 100m, memory: 512Mi}
  # How long DNS may return a pod's old address. A restarted member is not ready before that, so a rolling update or a drain waits for it.
  dnsCacheSeconds: 30
  podLabels: {}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}

monitoring:
  serviceMonitor: false  # needs the Prometheus Operator
  summary: false  # the ServiceMonitor scrapes /metrics?detail=summary, for thousands of topics
  alerts: false  # a PrometheusRule; it needs serviceMonitor
  labels: {}  # the labels by which your Prometheus selects those two objects
  dashboard: false  # a ConfigMap with the label grafana_dashboard, for Grafana's sidecar
