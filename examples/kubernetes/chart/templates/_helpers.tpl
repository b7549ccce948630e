{{/* The label that selects the pods of this release. */}}
{{- define "crema.selector" -}}
app.kubernetes.io/name: {{ .Release.Name }}
{{- end }}

{{- define "crema.metadata" -}}
name: {{ .Release.Name }}
labels:
  {{- include "crema.selector" . | nindent 2 }}
{{- end }}

{{- define "crema.serverName" -}}
{{ .Values.tls.serverName | default (printf "%s.%s.svc" .Release.Name .Release.Namespace) }}
{{- end }}

{{/* The result is empty unless the chart creates objects for the Prometheus Operator. */}}
{{- define "crema.isMonitored" -}}
{{- $mode := toString .Values.monitoring.enabled }}
{{- if or (eq $mode "true") (and (eq $mode "auto") (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1")) }}true{{ end }}
{{- end }}
