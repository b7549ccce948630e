{{/* The label app.kubernetes.io/name. */}}
{{- define "crema.name" -}}
{{- if include "crema.hasLegacyNames" . }}
{{- .Release.Name }}
{{- else }}
{{- .Values.nameOverride | default .Chart.Name | trunc 63 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{/* The name of the objects. Kubernetes cannot label the pods of a StatefulSet whose name has more than 52 characters. */}}
{{- define "crema.fullname" -}}
{{- if include "crema.hasLegacyNames" . }}
{{- .Release.Name }}
{{- else }}
{{- $name := include "crema.name" . }}
{{- $joined := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) }}
{{- .Values.fullnameOverride | default $joined | trunc 52 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{/* The labels that select the pods of this release. Kubernetes allows no change of them. */}}
{{- define "crema.selector" -}}
app.kubernetes.io/name: {{ include "crema.name" . | quote }}
{{- if not (include "crema.hasLegacyNames" .) }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}
{{- end }}

{{/* The labels of an object, from a list of the chart's context and further labels. The standard labels take precedence. */}}
{{- define "crema.labels" -}}
{{- $ := first . }}
{{- $labels := dict
  "app.kubernetes.io/name" (include "crema.name" $)
  "app.kubernetes.io/instance" $.Release.Name
  "app.kubernetes.io/version" $.Chart.AppVersion
  "app.kubernetes.io/managed-by" $.Release.Service
  "helm.sh/chart" (printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_") }}
{{- range append (rest .) $.Values.commonLabels }}
{{- $labels = merge $labels (. | default dict) }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{- define "crema.metadata" -}}
name: {{ include "crema.fullname" . }}
labels:
  {{- include "crema.labels" (list .) | nindent 2 }}
{{- end }}

{{- define "crema.serverName" -}}
{{ .Values.tls.serverName | default (printf "%s.%s.svc" (include "crema.fullname" .) .Release.Namespace) }}
{{- end }}

{{/* The key of the TLS Secret that holds the CA. The result is empty if the certificate is publicly trusted. */}}
{{- define "crema.caKey" -}}
{{ dig "caKey" "ca.crt" .Values.tls }}
{{- end }}

{{/* The result is empty unless the chart creates objects for the Prometheus Operator. */}}
{{- define "crema.isMonitored" -}}
{{- $mode := toString .Values.monitoring.enabled }}
{{- if or (eq $mode "true") (and (eq $mode "auto") (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1")) }}true{{ end }}
{{- end }}
