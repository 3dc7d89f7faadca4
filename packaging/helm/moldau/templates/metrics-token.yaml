{{- $name := include "moldau.metricsSecret" . }}
{{- if and $name (not (.Values.metricsToken).secretName) }}
{{- /* An upgrade keeps the token: pods that do not restart would not learn a new one. */}}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "token" "" }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "moldau.labels" . | nindent 4 }}
data:
  token: {{ $kept | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
