{{/* The settings that follow from other values. The rest of the chart relies on them, so `settings` cannot replace them. */}}
{{- define "crema.derivedSettings" -}}
{{- $name := include "crema.fullname" . }}
secret-file: /etc/crema/cluster.key
# Kubernetes starts a container only after the previous one of its pod name has ended.
replace-namesake: true
drain-timeout: {{ .Values.stop.drainSeconds }}s
{{- if .Values.persistence.enabled }}
# Two of these three pods must meet to found the cluster. Pods with higher numbers only join.
seed:
  {{- range until 3 }}
  - {{ $name }}-{{ . }}.{{ $name }}-peers:7946
  {{- end }}
data-dir: /var/lib/crema
{{- else }}
{{- $terms := list }}
{{- range $label, $value := include "crema.selector" . | fromYaml }}
{{- $terms = append $terms (printf "%s=%s" $label $value) }}
{{- end }}
seed: k8s:{{ join "," $terms }}
bootstrap-expect: {{ .Values.replicas }}
{{- end }}
{{- with .Values.backups }}
{{- if .location }}
backup-to: {{ quote .location }}
{{- if .restore }}
restore-from: {{ quote .location }}
{{- end }}
{{- if .endpoint }}
backup-endpoint: {{ quote .endpoint }}
{{- end }}
{{- if .keySecretName }}
backup-key-file: /etc/crema-backup/backup.key
{{- end }}
{{- end }}
{{- end }}
{{- if .Values.tls.secretName }}
server-cert: /etc/crema-tls/tls.crt
server-key: /etc/crema-tls/tls.key
resp-tls-cert: /etc/crema-tls/tls.crt
resp-tls-key: /etc/crema-tls/tls.key
# The `crema` command in the pod reads these two.
{{- with include "crema.caKey" . }}
server-ca: /etc/crema-tls/{{ . }}
{{- end }}
server-name: {{ include "crema.serverName" . | quote }}
{{- end }}
{{- end }}

{{- define "crema.environment" -}}
{{- $settings := include "crema.derivedSettings" . | fromYaml }}
{{- range $flag, $value := .Values.settings }}
{{- if or (hasKey $settings $flag) (has $flag (list "port" "resp-port" "http-port" "advertise" "name" "machine" "zone" "data-dir")) }}
{{- fail (printf "settings.%s is set by the chart; see values.yaml" $flag) }}
{{- end }}
{{- /* crema-node would take an empty variable for its default, and so hide a missing value. */}}
{{- if or (kindIs "invalid" $value) (eq (toString $value | trim) "") }}
{{- fail (printf "settings.%s is empty; give it a value, or remove the line" $flag) }}
{{- end }}
{{- $_ := set $settings $flag $value }}
{{- end }}
{{- if include "crema.hasLegacyNames" . }}
{{- include "crema.keepLegacySettings" $settings }}
{{- end }}
{{- /* A store without a volume would take a directory on the pod's read-only file system. */}}
{{- if and (not .Values.persistence.enabled) (eq (get $settings "preset") "store") }}
{{- $_ := set $settings "in-memory" true }}
{{- end }}
{{- if not (hasKey $settings "host") }}
{{- $_ := set $settings "host" "0.0.0.0" }}
{{- end }}
{{- if and .Values.persistence.enabled (not (hasKey $settings "keep-majority")) }}
{{- $_ := set $settings "keep-majority" true }}
{{- end }}
{{- /* A pod takes longer to return than a process, and its replicas should not be rebuilt elsewhere meanwhile. */}}
{{- if and .Values.persistence.enabled (not (hasKey $settings "dead-grace")) }}
{{- $_ := set $settings "dead-grace" "5m" }}
{{- end -}}
# Nodes advertise their address instead of their name, because gossip spreads a new address faster than DNS does.
- name: POD_IP
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
- name: CREMA_ADVERTISE
  value: "$(POD_IP)"
- name: CREMA_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
# Pods have addresses of their own, so only this name shows which of them fail together.
- name: CREMA_MACHINE
  valueFrom:
    fieldRef:
      fieldPath: spec.nodeName
# The zone is empty unless Kubernetes copies this label from the machine to its pods (PodTopologyLabelsAdmission).
- name: CREMA_ZONE
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['topology.kubernetes.io/zone']
{{- range $flag, $value := $settings }}
- name: CREMA_{{ $flag | upper | replace "-" "_" }}
  {{- if kindIs "slice" $value }}
  value: {{ join "," $value | quote }}
  {{- else if kindIs "string" $value }}
  value: {{ quote $value }}
  {{- else }}
  {{- /* `quote` alone would print a million as 1e+06. */}}
  value: {{ toJson $value | quote }}
  {{- end }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
