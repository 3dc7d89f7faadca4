apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "moldau.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # The voters have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{- include "moldau.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: internal, port: 9095}
    - {name: http, port: 9644}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "moldau.labels" . | nindent 4 }}
spec:
  selector: {{- include "moldau.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    {{- if .Values.registry.enabled }}
    - {name: registry, port: 8081}
    {{- end }}
{{- if .Values.oneAddress.host }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-front
  labels: {{- include "moldau.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.oneAddress.annotations }}
spec:
  type: {{ .Values.oneAddress.type }}
  {{- if eq .Values.oneAddress.type "LoadBalancer" }}
  # Keeps the clients' addresses, for ACLs and quotas.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "moldau.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: {{ .Values.oneAddress.port }}, targetPort: front}
{{- end }}
