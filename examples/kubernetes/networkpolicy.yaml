# Only Crema's own pods get to the cluster port. They refuse whoever lacks the secret; this keeps others from trying. Works where the
# network of the cluster enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: crema
spec:
  podSelector:
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: ["crema", "crema-memory"]
  policyTypes: ["Ingress"]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - key: app.kubernetes.io/name
                operator: In
                values: ["crema", "crema-memory"]
      ports:
        # One for each worker.
        - port: 7946
          endPort: 7977
          protocol: TCP
        - port: 7946
          endPort: 7977
          protocol: UDP
    # Clients, from anywhere in the cluster. Narrow this to those who should: they send passwords as they are.
    - ports:
        - port: 6380
          protocol: TCP
        - port: 7980
          protocol: TCP
