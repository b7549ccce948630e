{{/*
The chart of 0.6.0 named all objects after the release, and selected pods by the one label app.kubernetes.io/name=<release>. Selectors are
immutable and volumes are found by name, so such a release keeps both.
*/}}

{{/*
The result is empty unless the release has those names. Its peers Service shows that, and after an uninstallation its first volume does.
A volume of that name could also belong to a parent chart. The answer is stored, because each lookup is a request to the API server.

Without an API server, as under `helm template` and Argo CD, even a lookup of a list is empty. Such a release may be one of 0.6.0, and
new names would replace its pods by empty ones, so it keeps the names unless its values show that it is newer.
*/}}
{{- define "crema.hasLegacyNames" -}}
{{- if not (hasKey .Values "hasLegacyNames") }}
{{- $mode := toString .Values.legacyNames }}
{{- $found := eq $mode "true" }}
{{- if and (not $found) (ne $mode "false") .Chart.IsRoot (not .Values.nameOverride) (not .Values.fullnameOverride) }}
{{- $found = empty (lookup "v1" "Service" .Release.Namespace "") }}
{{- end }}
{{- if not $found }}
{{- $found = include "crema.hasLegacyService" (list .Release.Namespace .Release.Name) }}
{{- end }}
{{- if and (not $found) .Chart.IsRoot .Values.persistence.enabled }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" .Release.Name) }}
{{- $labels := dig "metadata" "labels" dict $claim }}
{{- $found = and (eq (get $labels "app.kubernetes.io/name") .Release.Name) (not (hasKey $labels "app.kubernetes.io/instance")) }}
{{- end }}
{{- $_ := set .Values "hasLegacyNames" $found }}
{{- end }}
{{- if .Values.hasLegacyNames }}true{{ end }}
{{- end }}

{{/* The result is empty unless a release with those names is installed. The argument is a list of its namespace and its name. */}}
{{- define "crema.hasLegacyService" -}}
{{- $spec := lookup "v1" "Service" (first .) (printf "%s-peers" (last .)) | dig "spec" dict }}
{{- if deepEqual $spec.selector (dict "app.kubernetes.io/name" (last .)) }}
{{- range $spec.ports }}
{{- if eq (toString .name) "gossip" }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Changes the settings in the argument so that such a release behaves as before. Its memory limit was fixed. It had the flags of the preset
`store`, but without that preset's problem for a cluster that has neither disks nor backups.
*/}}
{{- define "crema.keepLegacySettings" -}}
{{- $defaults := dict "max-memory" "512mb" }}
{{- if and (eq (get . "preset") "store") (not (hasKey . "data-dir")) (not (hasKey . "backup-to")) }}
{{- $_ := unset . "preset" }}
{{- $defaults = merge $defaults (dict "shards" "auto" "eviction" "none" "cluster-enabled" "no") }}
{{- end }}
{{- range $flag, $value := $defaults }}
{{- if not (hasKey $ $flag) }}
{{- $_ := set $ $flag $value }}
{{- end }}
{{- end }}
{{- end }}
