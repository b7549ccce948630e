# This Service names all pods, for seeds and Prometheus. It includes those that are not ready, as all are before the cluster is founded.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels:
    {{- include "crema.selector" . | nindent 4 }}
    app.kubernetes.io/component: peers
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
spec:
  selector:
    {{- include "crema.selector" . | nindent 4 }}
  ports:
    - name: redis
      port: 6380
      targetPort: redis
    - name: http
      port: 7980
      targetPort: http
