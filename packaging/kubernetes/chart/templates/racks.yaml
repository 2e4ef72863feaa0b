{{- /* Before Kubernetes 1.35, a pod can learn a label of its node only from the API server. The image has no HTTP client but openssl. */}}
{{- define "braid.rackContainer" -}}
- name: rack
  {{- include "braid.image" (list . .Values.image) | nindent 2 }}
  env:
    - name: NODE
      valueFrom:
        fieldRef: {fieldPath: spec.nodeName}
    - name: LABEL
      value: {{ quote .Values.rackLabel }}
  command:
    - bash
    - -c
    - |
      server=$KUBERNETES_SERVICE_HOST
      if [[ $server == *:* ]]; then server=[$server]; fi
      response=$(printf 'GET /api/v1/nodes/%s HTTP/1.0\r\nAuthorization: Bearer %s\r\n\r\n' "$NODE" "$(</etc/braid/api/token)" |
        timeout 60 openssl s_client -quiet -verify_quiet -verify_return_error -CAfile /etc/braid/api/ca.crt -verify_hostname kubernetes.default.svc \
          -connect "$server:$KUBERNETES_SERVICE_PORT")
      if ! [[ $response =~ \""$LABEL"\":\"([^\"]+)\" ]]; then
        echo "cannot read the label $LABEL of the node $NODE; the API server's response was: ${response%%[[:cntrl:]]*}" >&2
        exit 1
      fi
      echo "${BASH_REMATCH[1]}" | tee /etc/braid/rack/name
  resources:
    {{- toYaml .Values.resources | nindent 4 }}
  {{- include "braid.containerSecurity" . | nindent 2 }}
  volumeMounts:
    - {name: rack, mountPath: /etc/braid/rack}
    - {name: api, mountPath: /etc/braid/api, readOnly: true}
{{- end }}

{{- /* Only the init container mounts the token. */}}
{{- define "braid.rackVolumes" -}}
{{- if .Values.rackLabel }}
- name: rack
  emptyDir: {}
- name: api
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
{{- end }}
{{- end }}

{{- if .Values.rackLabel }}
{{- $name := include "braid.name" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}.{{ .Release.Namespace }}
  labels: {app.kubernetes.io/name: {{ $name }}}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}.{{ .Release.Namespace }}
  labels: {app.kubernetes.io/name: {{ $name }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}.{{ .Release.Namespace }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "braid.account" . | quote }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
