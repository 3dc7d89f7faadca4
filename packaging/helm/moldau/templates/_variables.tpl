{{/* The variables of a node. Kubernetes replaces $(NAME) by an earlier one. */}}
{{- define "moldau.variables" -}}
- name: KAFKA_NODE_ID
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
{{- include "moldau.clusterVariables" . }}
{{- include "moldau.listenerVariables" . }}
{{- include "moldau.tlsVariables" . }}
{{- include "moldau.userVariables" . }}
{{- include "moldau.registryVariables" . }}
{{- with include "moldau.metricsSecret" . }}
- name: KAFKA_MOLDAU_HTTP_METRICS_TOKEN
  valueFrom:
    secretKeyRef: {name: {{ quote . }}, key: token}
{{- end }}
{{- range $key, $value := .Values.settings }}
{{- /* Helm reads every number as a float, and would write 1e+06. */}}
{{- if and (kindIs "float64" $value) (eq (floor $value) $value) }}{{ $value = int64 $value }}{{ end }}
- name: KAFKA_CFG_{{ $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper }}
  value: {{ $value | toString | replace "$" "$$" | quote }}
{{- end }}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "moldau.clusterVariables" }}
{{- $voters := list }}
{{- range $id := until (int (min .Values.voters .Values.replicas)) }}
{{- $host := printf "%s-%d.%s" $.Release.Name $id (include "moldau.domain" $) }}
{{- /* A directory id is 16 bytes in base64. */}}
{{- $voters = append $voters (printf "%d@%s:9093:%sA" $id $host (sha256sum $host | trunc 21)) }}
{{- end }}
- name: KAFKA_INITIAL_CONTROLLERS
  value: {{ join "," $voters | quote }}
- name: CLUSTER_ID
  value: {{ .Values.clusterId | default (printf "%sA" (include "moldau.domain" . | sha256sum | trunc 21)) | quote }}
{{- if ge (int .Values.replicas) 3 }}
{{- /* A pod can take minutes to be scheduled. With the number, no topic is created without it. */}}
- {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3"}
{{- end }}
{{- if .Values.racks.enabled }}
{{- $copied := and (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version) (eq .Values.racks.label "topology.kubernetes.io/zone") }}
{{- if not (or $copied .Values.racks.podsHaveLabel) }}
{{- fail "racks.enabled needs racks.label on each pod. Kubernetes 1.35 copies the zone's label there; if something else does, set racks.podsHaveLabel" }}
{{- end }}
- name: KAFKA_BROKER_RACK
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['{{ .Values.racks.label }}']
{{- if gt (int .Values.racks.minInSync) (int .Values.replicas) }}
{{- fail "racks.minInSync is above replicas, and each zone needs a pod" }}
{{- else if gt (int .Values.racks.minInSync) 1 }}
- {name: KAFKA_MOLDAU_MIN_INSYNC_RACKS, value: "{{ .Values.racks.minInSync }}"}
{{- end }}
{{- with .Values.racks.leaders }}
- {name: KAFKA_MOLDAU_LEADER_RACKS, value: {{ join "," . | quote }}}
{{- end }}
{{- else if or (gt (int .Values.racks.minInSync) 1) .Values.racks.leaders }}
{{- fail "racks.minInSync and racks.leaders need racks.enabled" }}
{{- end }}
{{- /* After --reuse-values from an older chart, there is no such table. */}}
{{- if (.Values.balancing).enabled }}
- {name: KAFKA_MOLDAU_BALANCE_ENABLE, value: "true"}
{{- end }}
{{- end }}

{{- define "moldau.listenerVariables" }}
{{- $protocol := printf "%s%s" (ternary "" "SASL_" (empty .Values.users.secretName)) (ternary "PLAINTEXT" "SSL" (empty .Values.tls.secretName)) }}
{{- $host := printf "%s-$(KAFKA_NODE_ID).%s" .Release.Name (include "moldau.domain" .) }}
{{- $front := .Values.oneAddress }}
- name: KAFKA_LISTENERS
  value: CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9095{{ if $front.host }},FRONT://:9094{{ end }}
- name: KAFKA_ADVERTISED_LISTENERS
  value: CLIENT://{{ $host }}:9092,CONTROLLER://{{ $host }}:9093,INTERNAL://{{ $host }}:9095{{ if $front.host }},FRONT://{{ $front.host }}:{{ $front.port }}{{ end }}
- name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
  value: CLIENT:{{ $protocol }},CONTROLLER:{{ $protocol }},INTERNAL:{{ $protocol }},FRONT:{{ $protocol }}
- {name: KAFKA_INTER_BROKER_LISTENER_NAME, value: INTERNAL}
{{- if $front.host }}
- {name: KAFKA_LISTENER_NAME_FRONT_MOLDAU_ROUTING, value: any}
{{- end }}
{{- end }}

{{- define "moldau.tlsVariables" }}
{{- $tls := .Values.tls }}
{{- if $tls.secretName }}
- {name: KAFKA_MOUNTED_CONF_DIR, value: /etc/moldau}
- {name: KAFKA_TLS_TYPE, value: PEM}
- {name: KAFKA_TLS_CLIENT_AUTH, value: none}
{{- if $tls.combinedEntry }}
- {name: KAFKA_SSL_KEYSTORE_TYPE, value: PEM}
- {name: KAFKA_SSL_KEYSTORE_LOCATION, value: /etc/moldau/certs/combined.pem}
{{- end }}
{{- range list "CLIENT" "CONTROLLER" "INTERNAL" (ternary "" "FRONT" (empty .Values.oneAddress.host)) | compact }}
- {name: KAFKA_TLS_{{ . }}_CLIENT_AUTH, value: {{ $tls.clientAuth }}}
{{- end }}
{{- if eq (include "moldau.httpScheme" .) "HTTPS" }}
- {name: KAFKA_MOLDAU_HTTP_TLS, value: "true"}
{{- end }}
{{- else if or (ne $tls.clientAuth "none") $tls.combinedEntry }}
{{- fail "tls.clientAuth and tls.combinedEntry need tls.secretName" }}
{{- end }}
{{- end }}

{{- define "moldau.userVariables" }}
{{- $users := .Values.users }}
{{- if $users.secretName }}
{{- range $name, $entry := dict "CLIENT_USERS" "users" "CLIENT_PASSWORDS" "passwords" "INTER_BROKER_PASSWORD" "node-password" "CONTROLLER_PASSWORD" "node-password" }}
- name: KAFKA_{{ $name }}
  valueFrom:
    secretKeyRef: {name: {{ $users.secretName | quote }}, key: {{ $entry }}}
{{- end }}
- {name: KAFKA_INTER_BROKER_USER, value: moldau-node}
- {name: KAFKA_CONTROLLER_USER, value: moldau-node}
{{- /* No PLAIN for clients: such a password would outlive its change by moldau user. */}}
- {name: KAFKA_SASL_ENABLED_MECHANISMS, value: SCRAM-SHA-512}
- {name: KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL, value: SCRAM-SHA-512}
- {name: KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL, value: PLAIN}
{{- if $users.acls }}
- name: KAFKA_AUTHORIZER_CLASS_NAME
  value: org.apache.kafka.metadata.authorizer.StandardAuthorizer
- name: KAFKA_SUPER_USERS
  value: {{ printf "User:%s" (prepend $users.superUsers "moldau-node" | join ";User:") | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "moldau.registryVariables" }}
{{- if .Values.registry.enabled }}
{{- if ne (empty .Values.tls.secretName) (empty .Values.users.secretName) }}
{{- fail "registry.enabled needs both tls.secretName and users.secretName, or neither: it takes passwords only over TLS, and without logins it would serve everybody" }}
{{- end }}
- {name: KAFKA_MOLDAU_REGISTRY_LISTENER, value: "0.0.0.0:8081"}
{{- if not .Values.users.secretName }}
- {name: KAFKA_MOLDAU_HTTP_DATA, value: "true"}
{{- end }}
{{- end }}
{{- end }}
