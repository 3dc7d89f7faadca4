{{- if (.Values.podMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ merge (dict) (.Values.podMonitor.labels | default dict) (include "moldau.labels" . | fromYaml) | toJson }}
spec:
  selector:
    matchLabels: {{- include "moldau.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      relabelings:
        - {action: replace, targetLabel: job, replacement: moldau}
      {{- if eq (include "moldau.httpScheme" .) "HTTPS" }}
      scheme: https
      tlsConfig:
        # Prometheus connects to a pod's address, which is not in the certificate.
        serverName: {{ .Release.Name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ .Values.tls.secretName | quote }}, key: ca.crt}
      {{- end }}
      {{- with include "moldau.metricsSecret" . }}
      authorization:
        type: Bearer
        credentials: {name: {{ quote . }}, key: token}
      {{- end }}
{{- end }}
