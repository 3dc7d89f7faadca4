{{- define "moldau.selector" -}}
app.kubernetes.io/name: moldau
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "moldau.labels" -}}
{{ include "moldau.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The domain of the pods' names. */}}
{{- define "moldau.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The console takes passwords only over TLS. */}}
{{- define "moldau.httpScheme" -}}
{{ if and .Values.tls.secretName .Values.users.secretName }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}

{{/* The Secret with Prometheus' token. Empty without ACLs, where /metrics hides nothing. */}}
{{- define "moldau.metricsSecret" -}}
{{- if (.Values.metricsToken).secretName }}{{ .Values.metricsToken.secretName }}
{{- else if or (and .Values.users.secretName .Values.users.acls) (get (.Values.settings | default dict) "authorizer.class.name") }}{{ .Release.Name }}-metrics
{{- end }}
{{- end }}
