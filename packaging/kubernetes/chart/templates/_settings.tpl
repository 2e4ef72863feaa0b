{{/* The settings that both the brokers and the `braid` commands need for TLS and SASL, as YAML. */}}
{{- define "braid.credentials" -}}
{{- if include "braid.secrets" . }}
config.providers: dir
config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
{{- end }}
{{- with .Values.tls.secretName }}
ssl.keystore.type: PEM
ssl.keystore.location: /etc/braid/secrets/{{ . }}/tls.crt
ssl.key.location: /etc/braid/secrets/{{ . }}/tls.key
ssl.truststore.type: PEM
ssl.truststore.location: /etc/braid/secrets/{{ . }}/ca.crt
{{- end }}
{{- with .Values.sasl.secretName }}
sasl.jaas.config: >-
  org.apache.kafka.common.security.scram.ScramLoginModule required
  username="${dir:/etc/braid/secrets/{{ . }}:username}" password="${dir:/etc/braid/secrets/{{ . }}:password}";
{{- end }}
{{- end }}

{{/* The broker settings that the value `config` may replace, as YAML. */}}
{{- define "braid.defaultSettings" -}}
default.replication.factor: {{ min .Values.replicas 3 }}
min.insync.replicas: {{ if ge (int .Values.replicas) 3 }}2{{ else }}1{{ end }}
{{- with .Values.storage.layout }}
{{- if hasKey $.Values.config "storage.layout" }}{{ fail "config cannot have storage.layout beside the value storage.layout" }}{{ end }}
storage.layout: {{ . }}
{{- end }}
{{- include "braid.credentials" . }}
{{- with .Values.sasl.secretName }}
sasl.enabled.mechanisms: SCRAM-SHA-512{{ if $.Values.sasl.recovery }},PLAIN{{ end }}
{{- if $.Values.sasl.recovery }}
{{- range list (include "braid.protocol" $) (and $.Values.external.type "EXTERNAL") | compact }}
listener.name.{{ lower . }}.plain.sasl.jaas.config: >-
  org.apache.kafka.common.security.plain.PlainLoginModule required
  "user_${dir:/etc/braid/secrets/{{ $.Values.sasl.secretName }}:username}"="${dir:/etc/braid/secrets/{{ $.Values.sasl.secretName }}:password}";
{{- end }}
{{- end }}
sasl.mechanism.inter.broker.protocol: SCRAM-SHA-512
sasl.scram.bootstrap.users: SCRAM-SHA-512=[name="${dir:/etc/braid/secrets/{{ . }}:username}",password="${dir:/etc/braid/secrets/{{ . }}:password}"]
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:${dir:/etc/braid/secrets/{{ . }}:username};User:__broker
{{- if or $.Values.etcd.endpoints $.Values.etcd.replicas }}
{{- /* sasl.jaas.config remains for the peers that do not know this user yet, as during an upgrade. */}}
inter.broker.user.enable: {{ dig "sasl.mechanism.inter.broker.protocol" "SCRAM" ($.Values.config | default dict) | toString | hasPrefix "SCRAM" }}
{{- end }}
{{- end }}
{{- with .Values.etcd.tlsSecretName }}
cluster.etcd.ssl.keystore.location: /etc/braid/secrets/{{ . }}/tls.crt
cluster.etcd.ssl.key.location: /etc/braid/secrets/{{ . }}/tls.key
cluster.etcd.ssl.truststore.location: /etc/braid/secrets/{{ . }}/ca.crt
{{- end }}
{{- end }}

{{/* The settings as environment variables, so that a change restarts the pods. */}}
{{- define "braid.settings" -}}
{{- $settings := include "braid.defaultSettings" . | fromYaml }}
{{- /* The brokers depend on their own entries in these lists. A SCRAM user has commas of its own, so that list is not split. */}}
{{- $separators := dict "super.users" ";" "config.providers" "," "sasl.enabled.mechanisms" "," }}
{{- range $key, $value := .Values.config }}
{{- if and (hasKey $separators $key) (hasKey $settings $key) }}
{{- $value = list (get $settings $key) $value | join (get $separators $key) | splitList (get $separators $key) | compact | uniq | join (get $separators $key) }}
{{- else if and (eq $key "sasl.scram.bootstrap.users") (hasKey $settings $key) }}
{{- $value = list (get $settings $key) $value | compact | join "," }}
{{- end }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- range $key, $value := $settings }}
- name: KAFKA_{{ $key | upper | replace "_" "__" | replace "-" "___" | replace "." "_" }}
  {{- /* toJson writes a large number without an exponent. Kubernetes reads $$ as $. */}}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | replace "$" "$$" | toJson }}
{{- end }}
{{- end }}

{{/* The variables that place a broker in the cluster. The image's entry script runs those that end in _COMMAND. */}}
{{- define "braid.addresses" -}}
{{- $name := include "braid.name" . }}
{{- $protocol := include "braid.protocol" . }}
{{- $external := .Values.external }}
{{- $listeners := printf "%s://:9092" $protocol }}
{{- $advertised := printf "%s://$(POD_NAME).%s-brokers.$(POD_NAMESPACE).svc:9092" $protocol $name }}
{{- if $external.type }}
{{- $host := $external.host | replace "{id}" "$(KAFKA_NODE_ID)" | default "[$(HOST_IP)]" }}
{{- $listeners = printf "%s,EXTERNAL://:9094" $listeners }}
{{- $advertised = printf "%s,EXTERNAL://%s:%s" $advertised $host (eq $external.type "NodePort" | ternary "_{PORT_COMMAND}" "9094") }}
{{- if eq $external.type "NodePort" }}
- name: HOST_IP
  valueFrom:
    fieldRef: {fieldPath: status.hostIP}
- name: PORT_COMMAND
  value: expr {{ $external.firstNodePort }} + $(KAFKA_NODE_ID)
{{- end }}
- name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
  value: {{ $protocol }}:{{ $protocol }},EXTERNAL:{{ $protocol }}
{{- end }}
- name: KAFKA_LISTENERS
  value: {{ $listeners }}
- name: KAFKA_ADVERTISED_LISTENERS
  value: {{ $advertised }}
{{- $endpoints := .Values.etcd.endpoints | default list }}
{{- $members := include "braid.etcdMembers" . | int }}
{{- if $members }}{{ $endpoints = list (printf "http://%s-etcd-client:2379" $name) }}{{ end }}
{{- range until $members }}
{{- $endpoints = append $endpoints (printf "http://%s-etcd-%d.%s-etcd:2379" $name . $name) }}
{{- end }}
{{- with $endpoints }}
- name: KAFKA_CLUSTER_ETCD_ENDPOINTS
  value: {{ join "," . }}
{{- end }}
{{- if .Values.rackLabel }}
- name: RACK_COMMAND
  value: cat /etc/braid/rack/name
{{- end }}
{{- end }}
