{{- $name := include "braid.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  serviceName: {{ $name }}-brokers
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel  # after a full stop, a broker may need the others to become ready
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      {{- include "braid.podMetadata" (list $name .Values) | nindent 6 }}
    spec:
      {{- include "braid.podFields" (list . .Values) | nindent 6 }}
      serviceAccountName: {{ include "braid.account" . | quote }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        {{- with .Values.rackLabel }}
        - maxSkew: 1
          topologyKey: {{ quote . }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}}
        {{- end }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}}
      {{- if .Values.rackLabel }}
      initContainers:
        {{- include "braid.rackContainer" . | nindent 8 }}
      {{- end }}
      containers:
        - name: braid
          {{- include "braid.image" (list . .Values.image) | nindent 10 }}
          envFrom:
            - configMapRef: {name: {{ $name }}-maintenance, optional: true}  # a variable in `env` would restart every broker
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
            {{- include "braid.addresses" . | trim | nindent 12 }}
            {{- include "braid.settings" . | trim | nindent 12 }}
            {{- if ne (include "braid.protocol" .) "PLAINTEXT" }}
            - name: BRAID_COMMAND_CONFIG
              value: /etc/braid/client/client.properties
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: http, containerPort: 9404}
            {{- if .Values.external.type }}
            - {name: external, containerPort: 9094}
            {{- end }}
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
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "braid.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            {{- with include "braid.secretMounts" . }}{{ trim . | nindent 12 }}{{ end }}
            {{- if .Values.rackLabel }}
            - {name: rack, mountPath: /etc/braid/rack, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- $volumes := print (include "braid.secretVolumes" .) (include "braid.rackVolumes" .) }}
      {{- with .Values.extraVolumes }}{{ $volumes = print $volumes "\n" (toYaml .) }}{{ end }}
      {{- with $volumes }}
      volumes:
        {{- trim . | nindent 8 }}
      {{- end }}
  {{- include "braid.claim" .Values.storage | nindent 2 }}
---
{{ include "braid.disruptionBudget" $name }}
{{- if include "braid.createsAccount" . }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "braid.account" . | quote }}
  labels: {app.kubernetes.io/name: {{ $name }}}
  {{- with (.Values.serviceAccount).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- if (.Values.maintenance).enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-maintenance
  labels: {app.kubernetes.io/name: {{ $name }}}
data:
  BRAID_MAINTENANCE: {{ join "," (.Values.maintenance.brokers | default (list "all")) | quote }}
{{- end }}
{{- if ne (include "braid.protocol" .) "PLAINTEXT" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-client
  labels: {app.kubernetes.io/name: {{ $name }}}
data:
  client.properties: |
    bootstrap.servers={{ $name }}-brokers.{{ .Release.Namespace }}.svc:9092
    security.protocol={{ include "braid.protocol" . }}
    {{- if .Values.sasl.secretName }}
    sasl.mechanism={{ if .Values.sasl.recovery }}PLAIN{{ else }}SCRAM-SHA-512{{ end }}
    {{- end }}
    {{- range $key, $value := include "braid.credentials" . | fromYaml }}
    {{ $key }}={{ if $.Values.sasl.recovery }}{{ replace "scram.ScramLoginModule" "plain.PlainLoginModule" $value }}{{ else }}{{ $value }}{{ end }}
    {{- end }}
{{- end }}
