{{- $name := include "braid.name" . }}
{{- $labels := merge (dict) (.Values.monitoring.labels | default dict) (dict "app.kubernetes.io/name" $name) }}
{{- /* The rules and the dashboard select only this release, so that one Prometheus can monitor several. */}}
{{- $selector := printf "job=%q, namespace=%q" $name .Release.Namespace }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}, app.kubernetes.io/component: brokers}
  endpoints:
    - port: http
      {{- if .Values.monitoring.summary }}
      params: {detail: [summary]}
      {{- end }}
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}  # unlike its address, a pod's name outlasts a restart
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  {{- /* The chart knows the number of brokers, so that alert needs no kube-state-metrics. */}}
  {{- .Files.Get "monitoring/alerts.yml"
    | replace `max by (namespace) (kube_statefulset_replicas{statefulset="braid"})` (toString .Values.replicas)
    | replace `statefulset="braid-etcd"` (printf `statefulset="%s-etcd", namespace=%q` $name .Release.Namespace)
    | replace `job="braid"` $selector | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
{{- $dashboard := .Files.Get "monitoring/dashboard.json" | replace `job=\"braid\"` (replace `"` `\"` $selector) | mustFromJson }}
{{- $release := printf "%s/%s" .Release.Namespace $name }}
{{- $_ := set $dashboard "uid" (printf "braid-%s" (sha256sum $release | trunc 16)) }}
{{- $_ := set $dashboard "title" (printf "Braid (%s)" $release) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {app.kubernetes.io/name: {{ $name }}, grafana_dashboard: "1"}
data:
  {{ $name }}.{{ .Release.Namespace }}.json: {{ toJson $dashboard | quote }}
{{- end }}
