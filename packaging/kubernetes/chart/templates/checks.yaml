{{- /* Refuses the combinations of values that the schema cannot explain, and the changes that would break a running installation. */}}
{{- $name := include "braid.name" . }}
{{- $members := include "braid.etcdMembers" . | int }}
{{- $isCluster := or $members .Values.etcd.endpoints }}
{{- if not (dig "enabled" true (pick .Values "enabled")) }}
{{- fail "enabled=false acts only through a parent chart, whose dependency must have `condition: braid.enabled`" }}
{{- end }}
{{- if or (gt (len $name) 47) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) }}
{{- fail (printf "the name %s must begin with a letter, and have no dot and at most 47 characters; choose another release name or fullnameOverride" $name) }}
{{- end }}
{{- if and (not $isCluster) (gt (int .Values.replicas) 1) }}
{{- fail "several brokers need etcd: set etcd.replicas or etcd.endpoints, or replicas=1" }}
{{- end }}
{{- if and .Values.etcd.tlsSecretName (not .Values.etcd.endpoints) }}
{{- fail "etcd.tlsSecretName needs etcd.endpoints: the bundled etcd has no TLS" }}
{{- end }}
{{- if and (eq .Values.external.type "LoadBalancer") (not (contains "{id}" .Values.external.host)) }}
{{- fail "with LoadBalancer, external.host must give each broker its own name, such as kafka-{id}.example.com" }}
{{- end }}
{{- if and .Values.external.loadBalancerSourceRanges (ne .Values.external.type "LoadBalancer") }}
{{- fail "external.loadBalancerSourceRanges needs external.type=LoadBalancer" }}
{{- end }}
{{- if and (or .Values.external.host .Values.external.annotations) (not .Values.external.type) }}
{{- fail "external.host and external.annotations need external.type" }}
{{- end }}
{{- if gt (get (.Values.config | default dict) "default.replication.factor" | int) (int .Values.replicas) }}
{{- fail "config has a default.replication.factor above replicas, with which no topic could be created" }}
{{- end }}
{{- if and .Values.monitoring.labels (not .Values.monitoring.serviceMonitor) }}
{{- fail "monitoring.labels needs monitoring.serviceMonitor" }}
{{- end }}
{{- if and .Values.monitoring.alerts (not .Values.monitoring.serviceMonitor) }}
{{- fail "monitoring.alerts needs monitoring.serviceMonitor, whose labels the rules select" }}
{{- end }}
{{- if and .Values.sasl.recovery (not .Values.sasl.secretName) }}
{{- fail "sasl.recovery needs sasl.secretName" }}
{{- end }}
{{- if and .Values.sasl.recovery (regexMatch `mechanisms":"[^"]*PLAIN` (toJson .Values.config)) }}
{{- fail "sasl.recovery would replace your PLAIN users; add the administrator to them instead" }}
{{- end }}
{{- if and (.Values.serviceAccount).annotations (not (include "braid.createsAccount" .)) }}
{{- fail "serviceAccount.annotations needs serviceAccount.create; annotate an existing account yourself" }}
{{- end }}
{{- range list .Values.podLabels .Values.etcd.podLabels }}
{{- if hasKey (default dict .) "app.kubernetes.io/name" }}
{{- fail "podLabels cannot have app.kubernetes.io/name, by which the chart selects its pods" }}
{{- end }}
{{- end }}
{{- $extraVolumes := list }}
{{- range .Values.extraVolumes }}
{{- if regexMatch "^(data|client|rack|api|secret-[0-9]+)$" .name }}
{{- fail (printf "extraVolumes cannot have the name %s, which the chart uses" .name) }}
{{- end }}
{{- $extraVolumes = append $extraVolumes .name }}
{{- end }}
{{- range .Values.extraVolumeMounts }}
{{- if not (has .name (append $extraVolumes "data")) }}
{{- fail (printf "extraVolumeMounts names the volume %s, which is not in extraVolumes" .name) }}
{{- end }}
{{- end }}
{{- if (.Values.maintenance).enabled }}
{{- range .Values.maintenance.brokers }}
{{- if ge (int .) (int $.Values.replicas) }}
{{- fail (printf "maintenance.brokers has the id %v, but the highest is %d" . (sub $.Values.replicas 1)) }}
{{- end }}
{{- end }}
{{- end }}

{{- $owned := list "node.id" "broker.id" "listeners" "advertised.listeners" "listener.security.protocol.map" "inter.broker.listener.name"
  "security.inter.broker.protocol" "http.listener" "log.dir" "log.dirs" "cluster.etcd.endpoints" }}
{{- range $key, $_ := .Values.config }}
{{- if or (has $key $owned) (and $.Values.rackLabel (eq $key "broker.rack")) }}
{{- fail (printf "config cannot have %s, which the chart derives from its other values" $key) }}
{{- end }}
{{- end }}

{{- /* `lookup` finds nothing in `helm template`. The members are counted in --initial-cluster, which `kubectl scale` does not change. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-etcd" $name) }}
{{- $running := regexFindAll "-etcd-[0-9]=http" (toJson .spec.template) -1 | len }}
{{- if ne $running $members }}
{{- fail (printf "the bundled etcd has %d members, and the chart can neither resize nor replace it; keep etcd.replicas=%d and no etcd.endpoints" $running $running) }}
{{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $template := toJson .spec.template }}
{{- $wasCluster := contains "KAFKA_CLUSTER_ETCD_ENDPOINTS" $template }}
{{- if and (gt (int $.Values.replicas) 1) (not $wasCluster) }}
{{- fail "a single broker must join etcd before any other broker does: upgrade with replicas=1 first" }}
{{- end }}
{{- if and $wasCluster (not $.Values.etcd.endpoints) (not (and $members (contains (printf "//%s-etcd-0." $name) $template))) }}
{{- fail "the cluster's metadata is in an existing etcd; keep etcd.endpoints" }}
{{- end }}
{{- /* Up to 0.5.0, the brokers had the namespace's default account, which may carry their cloud role or pull secrets. */}}
{{- if and (not .spec.template.spec.serviceAccountName) (include "braid.createsAccount" $) (not ($.Values.serviceAccount).name) }}
{{- $default := lookup "v1" "ServiceAccount" $.Release.Namespace "default" }}
{{- if or ($default.metadata).annotations $default.imagePullSecrets }}
{{- fail (printf "the brokers would lose the annotations or pull secrets of the account `default`; keep it with serviceAccount.create=false, or move to a new one with serviceAccount.name=%s" $name) }}
{{- end }}
{{- end }}
{{- if lt (add1 $.Values.replicas) (int .spec.replicas) }}
{{- fail (printf "replicas=%v would remove several of the %v brokers at once, which can take partitions offline; drain and remove one at a time" $.Values.replicas .spec.replicas) }}
{{- end }}
{{- end }}
