{{- if .Values.networkPolicy.enabled }}
{{- $clients := .Values.networkPolicy.clients -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "crema.selector" . | nindent 6 }}
  policyTypes: ["Ingress"]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "crema.selector" . | nindent 14 }}
    - ports:
        - { port: 6380, protocol: TCP }
        - { port: 7980, protocol: TCP }
      {{- if $clients }}
        # Each worker has a cluster port of its own.
        - { port: 7946, endPort: 7977, protocol: TCP }
      from:
        {{- toYaml $clients | nindent 8 }}
      {{- end }}
{{- end }}
