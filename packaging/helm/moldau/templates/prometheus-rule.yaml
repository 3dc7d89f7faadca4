{{- /* helm upgrade --reuse-values passes no value that the older chart lacked. */}}
{{- $rule := .Values.prometheusRule | default dict }}
{{- if $rule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ merge (dict) ($rule.labels | default dict) (include "moldau.labels" . | fromYaml) | toJson }}
spec: {{- .Files.Get "files/prometheus-rules.yaml" | nindent 2 }}
{{- end }}
