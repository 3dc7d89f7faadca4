{{/*
Who the pods are. An upgrade keeps what rights and files may be tied to.
The defaults are repeated here, because --reuse-values gives only the values of the older chart.
*/}}

{{/* The StatefulSet before this upgrade, as JSON. Empty for helm install and helm template. */}}
{{- define "moldau.installed" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | toJson }}
{{- end }}

{{- define "moldau.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- $pod := include "moldau.installed" . | fromJson | dig "spec" "template" "spec" dict }}
{{- $wasDefault := and $pod (eq (dig "serviceAccountName" "default" $pod) "default") }}
{{- if $account.name }}{{ $account.name }}
{{- else if or (not (dig "create" true $account)) (and $wasDefault (not $account.annotations)) }}default
{{- else }}{{ .Release.Name }}
{{- end }}
{{- end }}

{{- define "moldau.podSecurityContext" -}}
{{- $id := .Values.userId | default "auto" }}
{{- $seccomp := .Values.seccompProfile | default "RuntimeDefault" }}
{{- if eq (toString $id) "auto" }}
{{- $id = 10001 }}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $id = "platform" }}
{{- $set := include "moldau.installed" . | fromJson }}
{{- if dig "status" "replicas" 0 $set }}
{{- /* OpenShift has admitted these pods, perhaps by the constraint anyuid, which refuses a profile. */}}
{{- $admitted := $set.spec.template.spec.securityContext }}
{{- $id = $admitted.runAsUser | default "platform" }}
{{- if not $admitted.seccompProfile }}{{ $seccomp = "platform" }}{{ end }}
{{- end }}
{{- end }}
{{- end -}}
runAsNonRoot: true
fsGroupChangePolicy: OnRootMismatch
{{- if ne (toString $id) "platform" }}
{{- /* One number for both: only a new fsGroup makes Kubernetes open a volume's files to a new user. */}}
runAsUser: {{ int64 $id }}
fsGroup: {{ int64 $id }}
{{- end }}
{{- if ne $seccomp "platform" }}
seccompProfile: {type: {{ $seccomp }}}
{{- end }}
{{- end }}
