apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "crema.selector" . | nindent 6 }}
