{{- $members := include "braid.etcdMembers" . | int }}
{{- if $members }}
{{- $brokers := include "braid.name" . }}
{{- $name := printf "%s-etcd" $brokers -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # the members must find each other to form a quorum
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
# A pod gets a new address when it restarts, and DNS may still return the old one. This Service keeps its address.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-client
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  publishNotReadyAddresses: true  # a member serves long before it is ready
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: client, port: 2379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  serviceName: {{ $name }}
  replicas: {{ $members }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      {{- include "braid.podMetadata" (list $name .Values.etcd) | nindent 6 }}
    spec:
      {{- include "braid.podFields" (list . .Values.etcd) | nindent 6 }}
      topologySpreadConstraints:
        {{- range list .Values.rackLabel "kubernetes.io/hostname" | compact | uniq }}
        - maxSkew: 1
          topologyKey: {{ quote . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}}
        {{- end }}
      containers:
        - name: etcd
          {{- include "braid.image" (list . .Values.etcd.image) | nindent 10 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          envFrom:
            - configMapRef: {name: {{ $name }}-rejoin, optional: true}  # exists only while a member is replaced
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --advertise-client-urls=http://$(POD_NAME).{{ $name }}:2379
            - --initial-advertise-peer-urls=http://$(POD_NAME).{{ $name }}:2380
            - --initial-cluster={{ range until $members }}{{ if . }},{{ end }}{{ $name }}-{{ . }}=http://{{ $name }}-{{ . }}.{{ $name }}:2380{{ end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          # No liveness probe: /health fails without a quorum, and a restart does not restore one.
          readinessProbe:
            httpGet: {path: /health, port: client}
            # The members find each other through DNS. The next one may stop only when the others know this one's new address.
            initialDelaySeconds: {{ add (dig "dnsCacheSeconds" 30 .Values.etcd) 5 }}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml .Values.etcd.resources | nindent 12 }}
          {{- include "braid.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
  {{- include "braid.claim" .Values.etcd.storage | nindent 2 }}
---
{{ include "braid.disruptionBudget" $name }}
---
# Anyone who can write to etcd controls the cluster.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [{{ $brokers }}, {{ $name }}]}
{{- end }}
