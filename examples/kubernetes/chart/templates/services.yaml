# This Service names all pods, for seeds and Prometheus. It includes those that are not ready, as all are before the cluster is founded.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "crema.fullname" . }}-peers
  labels:
    {{- include "crema.labels" (list . (dict "app.kubernetes.io/component" "peers" "prometheus-job" (include "crema.fullname" .))) | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "crema.selector" . | nindent 4 }}
  ports:
    - name: cluster
      port: 7946
      protocol: TCP
    - name: gossip
      port: 7946
      protocol: UDP
    - name: http
      port: 7980
      protocol: TCP
---
# Clients use this Service, because any ready node answers any request.
apiVersion: v1
kind: Service
metadata:
  {{- include "crema.metadata" . | nindent 2 }}
  {{- with (.Values.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector:
    {{- include "crema.selector" . | nindent 4 }}
  ports:
    - name: redis
      port: 6380
      targetPort: redis
    - name: http
      port: 7980
      targetPort: http
    # A CremaClient learns the addresses of the pods here, and then connects to them.
    - name: cluster
      port: 7946
      targetPort: cluster
