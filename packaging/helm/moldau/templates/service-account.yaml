{{- $account := .Values.serviceAccount | default dict -}}
{{- $name := include "moldau.serviceAccount" . -}}
{{- if and (dig "create" true $account) (ne $name "default") -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $name }}
  labels: {{- include "moldau.labels" . | nindent 4 }}
  annotations: {{ $account.annotations | default dict | toJson }}
automountServiceAccountToken: false
{{- else if $account.annotations }}
{{- fail (printf "serviceAccount.annotations would have no effect, because the chart does not create the account %s. Annotate that account yourself" $name) }}
{{- end }}
