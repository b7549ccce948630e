apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- if not .Values.persistence.enabled }}
---
# The nodes find each other by listing the pods of their namespace. This also shows them the pods' plain environment variables, but no Secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "crema.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "crema.fullname" . }}
{{- end }}
