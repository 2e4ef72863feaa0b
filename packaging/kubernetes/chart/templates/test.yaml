{{- $name := include "braid.name" . -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels: {app.kubernetes.io/name: {{ $name }}-test}  # with the brokers' label, their Services would select it
  annotations:
    helm.sh/hook: test
spec:
  restartPolicy: Never
  {{- include "braid.podFields" (list . (omit .Values "affinity")) | nindent 2 }}
  containers:
    - name: test
      {{- include "braid.image" (list . .Values.image) | nindent 6 }}
      env:
        - name: BRAID_BOOTSTRAP_SERVER
          value: {{ $name }}.{{ .Release.Namespace }}.svc:9092
        {{- if ne (include "braid.protocol" .) "PLAINTEXT" }}
        - name: BRAID_COMMAND_CONFIG
          value: /etc/braid/client/client.properties
        {{- end }}
      command:
        - bash
        - -ec
        - |
          braid health --wait --bootstrap-server {{ range until (int .Values.replicas) }}{{ if . }},{{ end }}{{ $name }}-{{ . }}.{{ $name }}-brokers.{{ $.Release.Namespace }}.svc{{ end }}
          braid cluster describe
          topic=helm-test-$RANDOM$RANDOM
          braid topic create "$topic" --partitions {{ .Values.replicas }}
          trap 'braid topic delete "$topic"' EXIT
          seq 100 | braid topic produce "$topic"
          diff <(seq 100) <(braid topic consume "$topic" | sort -n)
          echo "Wrote 100 records and read them back."
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {memory: 128Mi}
      {{- include "braid.containerSecurity" . | nindent 6 }}
  {{- with include "braid.secretMounts" . }}
      volumeMounts:
        {{- trim . | nindent 8 }}
  volumes:
    {{- include "braid.secretVolumes" $ | trim | nindent 4 }}
  {{- end }}
