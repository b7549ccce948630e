{{/* Both contexts repeat the defaults of values.yaml, which `helm upgrade --reuse-values` from 0.6.0 does not read. */}}

{{/* OpenShift assigns the user and the groups itself, and refuses a pod that names those of the image. */}}
{{- define "crema.podSecurityContext" -}}
{{- $default := dict "runAsNonRoot" true "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $isOpenShift := .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $context := dict }}
{{- range $field, $value := .Values.podSecurityContext | default $default }}
{{- if not (or (kindIs "invalid" $value) (and $isOpenShift (eq (toString $value) "1000"))) }}
{{- $_ := set $context $field $value }}
{{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{- define "crema.securityContext" -}}
{{- $default := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- .Values.securityContext | default $default | toYaml }}
{{- end }}
