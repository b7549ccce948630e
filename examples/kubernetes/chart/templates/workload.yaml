{{- $hasDisk := .Values.persistence.enabled }}
{{- if lookup "apps/v1" (ternary "Deployment" "StatefulSet" $hasDisk) .Release.Namespace (include "crema.fullname" .) }}
{{- fail "changing persistence.enabled would stop all pods at once and lose their data; restore a backup into a new release instead" }}
{{- end }}
{{- $name := include "crema.name" . }}
{{- if and (not (include "crema.hasLegacyNames" .)) (include "crema.hasLegacyService" (list .Release.Namespace $name)) }}
{{- fail (printf "the Services of the release %s would select these pods too; set nameOverride, or use another namespace" $name) }}
{{- end -}}
apiVersion: apps/v1
kind: {{ ternary "StatefulSet" "Deployment" $hasDisk }}
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  {{- if $hasDisk }}
  serviceName: {{ include "crema.fullname" . }}-peers
  # The pods start together, because the first cannot become ready without a second. An update replaces one pod at a time, but also
  # while another is down. CREMA_KEEP_MAJORITY makes the deleted pod wait then.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- else }}
  # An update starts a new pod first, and gives it time to receive replicas before an old one stops.
  minReadySeconds: 60
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  {{- end }}
  selector:
    matchLabels:
      {{- include "crema.selector" . | nindent 6 }}
  template:
    {{- include "crema.pod" . | nindent 4 }}
