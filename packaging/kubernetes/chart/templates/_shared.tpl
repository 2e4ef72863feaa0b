{{/* The name of the brokers' StatefulSet, and the prefix of all other names. Installations keep their volumes only while it stays the same. */}}
{{- define "braid.name" -}}
{{ with .Values.fullnameOverride }}{{ . }}{{ else }}{{ .Release.Name }}{{ if not (contains "braid" .Release.Name) }}-braid{{ end }}{{ end }}
{{- end }}

{{/* Not empty if the chart creates the brokers' account. With --reuse-values, an earlier release's values lack the newer keys. */}}
{{- define "braid.createsAccount" -}}
{{ if dig "create" true (.Values.serviceAccount | default dict) }}true{{ end }}
{{- end }}

{{- define "braid.account" -}}
{{ (.Values.serviceAccount).name | default (empty (include "braid.createsAccount" .) | ternary "default" (include "braid.name" .)) }}
{{- end }}

{{/* The number of bundled etcd members. */}}
{{- define "braid.etcdMembers" -}}
{{ if .Values.etcd.endpoints }}0{{ else }}{{ .Values.etcd.replicas }}{{ end }}
{{- end }}

{{- define "braid.protocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* A container's image and pull policy. It takes the root context, and the values `image` or `etcd.image`. */}}
{{- define "braid.image" -}}
{{- $root := first . -}}
image: {{ with $root.Values.image.registry }}{{ . }}/{{ end }}{{ (last .).name }}:{{ (last .).tag | default $root.Chart.AppVersion }}
{{- with $root.Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{/* The names of the Secrets that the brokers mount, separated by spaces. */}}
{{- define "braid.secrets" -}}
{{ concat (list .Values.tls.secretName .Values.sasl.secretName .Values.etcd.tlsSecretName) (.Values.extraSecrets | default list) | compact | uniq | join " " }}
{{- end }}

{{/* It takes the name of a StatefulSet, and the values of its pods. */}}
{{- define "braid.podMetadata" -}}
labels:
  {{- merge (dict "app.kubernetes.io/name" (first .)) ((last .).podLabels | default dict) | toYaml | nindent 2 }}
{{- with (last .).podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The fields that all pods have. It takes the root context, and the values that place this pod. */}}
{{- define "braid.podFields" -}}
{{- $values := (first .).Values -}}
enableServiceLinks: false  # a Service named kafka would add KAFKA_* variables, which are settings
automountServiceAccountToken: false
{{- with $values.podSecurityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with (last .).priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- range $field, $value := pick (last .) "nodeSelector" "tolerations" "affinity" }}
{{- with $value }}
{{ $field }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "braid.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* It takes the values `storage`. Kubernetes refuses any change of the result, so it has no labels. */}}
{{- define "braid.claim" -}}
volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .className }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ .size }}}
{{- end }}

{{/* It takes the name of a StatefulSet. */}}
{{- define "braid.disruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ . }}
  labels: {app.kubernetes.io/name: {{ . }}}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ . }}}
{{- end }}

{{/* The Secrets, and the configuration with which `braid` commands log in. */}}
{{- define "braid.secretVolumes" -}}
{{- range $index, $secret := include "braid.secrets" . | splitList " " | compact }}
- name: secret-{{ $index }}
  secret: {secretName: {{ quote $secret }}}
{{- end }}
{{- if ne (include "braid.protocol" .) "PLAINTEXT" }}
- name: client
  configMap: {name: {{ include "braid.name" . }}-client}
{{- end }}
{{- end }}

{{- define "braid.secretMounts" -}}
{{- range $index, $secret := include "braid.secrets" . | splitList " " | compact }}
- {name: secret-{{ $index }}, mountPath: /etc/braid/secrets/{{ $secret }}, readOnly: true}
{{- end }}
{{- if ne (include "braid.protocol" .) "PLAINTEXT" }}
- {name: client, mountPath: /etc/braid/client, readOnly: true}
{{- end }}
{{- end }}
