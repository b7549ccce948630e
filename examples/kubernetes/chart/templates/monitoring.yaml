{{- if include "crema.isMonitored" . }}
{{- $name := include "crema.fullname" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "crema.labels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  jobLabel: prometheus-job
  selector:
    matchLabels:
      {{- include "crema.selector" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: http
      interval: 15s
      basicAuth:
        username: { name: {{ quote .Values.monitoring.secretName }}, key: username }
        password: { name: {{ quote .Values.monitoring.secretName }}, key: password }
      {{- with .Values.tls.secretName }}
      scheme: https
      tlsConfig:
        serverName: {{ include "crema.serverName" $ | quote }}
        {{- if include "crema.caKey" $ }}
        ca:
          secret: { name: {{ quote . }}, key: {{ include "crema.caKey" $ | quote }} }
        {{- end }}
      {{- end }}
---
{{- $matchers := printf "job=%q,namespace=%q" $name .Release.Namespace }}
{{- $alerts := .Files.Get "alerts.yaml" | replace "job=\"crema\"" $matchers | fromYaml }}
{{- /* The expressions aggregate these labels away, but Alertmanager needs them to tell two releases apart. */}}
{{- range $alerts.groups }}
{{- range .rules }}
{{- $_ := merge .labels (dict "job" $name "namespace" $.Release.Namespace) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- include "crema.labels" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
