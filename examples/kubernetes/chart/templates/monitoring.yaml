{{- if include "crema.isMonitored" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The job is named after the release.
  jobLabel: app.kubernetes.io/name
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
        ca:
          secret: { name: {{ quote . }}, key: ca.crt }
      {{- end }}
---
{{- $matchers := printf "job=%q,namespace=%q" .Release.Name .Release.Namespace }}
{{- $alerts := .Files.Get "alerts.yaml" | replace "job=\"crema\"" $matchers | fromYaml }}
{{- /* The expressions aggregate these labels away, but Alertmanager needs them to tell two releases apart. */}}
{{- range $alerts.groups }}
{{- range .rules }}
{{- $_ := merge .labels (dict "job" $.Release.Name "namespace" $.Release.Namespace) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
