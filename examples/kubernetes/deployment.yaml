# Three Crema nodes in memory. A pod that goes takes nothing with it that others do not hold; a pod that comes is a new node.
# All pods gone at once is all data gone: see statefulset.yaml for nodes that keep it on disks.
#
#   crema secret > cluster.key
#   kubectl create secret generic crema-secret --from-file=cluster.key
#   kubectl apply -f examples/kubernetes/deployment.yaml
#   kubectl exec deployment/crema-memory -- crema status
#
# Set the image and the memory to what you have. docs/guides/deploying.md has the rest.
#
# Clients need the password that `crema password --secret-file cluster.key` prints; probes need none. For each step that changes the
# secret (docs/guides/security.md), add `--dry-run=client -o yaml | kubectl apply -f -` to the second line. Pods take it within two minutes,
# without a restart.

# The nodes find each other by listing the pods of their namespace. This also shows them the pods' plain environment variables, but no Secret.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: crema-memory
  labels:
    app.kubernetes.io/name: crema-memory
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: crema-memory
  labels:
    app.kubernetes.io/name: crema-memory
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: crema-memory
  labels:
    app.kubernetes.io/name: crema-memory
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: crema-memory
subjects:
  - kind: ServiceAccount
    name: crema-memory
---
# One name for all pods, ready or not: for Prometheus, and for the `nodes` of a CremaClient that may not list pods.
apiVersion: v1
kind: Service
metadata:
  name: crema-memory-peers
  labels:
    app.kubernetes.io/name: crema-memory
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: crema-memory
  ports:
    - name: cluster
      port: 7946
      protocol: TCP
    - name: gossip
      port: 7946
      protocol: UDP
---
# How clients find them: any node that is ready answers any request.
apiVersion: v1
kind: Service
metadata:
  name: crema-memory
  labels:
    app.kubernetes.io/name: crema-memory
spec:
  selector:
    app.kubernetes.io/name: crema-memory
  ports:
    - name: redis
      port: 6380
      targetPort: redis
    - name: http
      port: 7980
      targetPort: http
---
# Draining machines takes one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: crema-memory
  labels:
    app.kubernetes.io/name: crema-memory
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: crema-memory
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: crema-memory
  labels:
    app.kubernetes.io/name: crema-memory
spec:
  # CREMA_BOOTSTRAP_EXPECT below says the same number.
  replicas: 3
  # A new pod first; it is filled while it counts as young, and only then an old one may go.
  minReadySeconds: 60
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: crema-memory
  template:
    metadata:
      labels:
        app.kubernetes.io/name: crema-memory
    spec:
      # A Service called crema would put CREMA_PORT=tcp://... into the environment, which is no port.
      enableServiceLinks: false
      serviceAccountName: crema-memory
      automountServiceAccountToken: true
      # The wait of the preStop hook (60 s), the drain after it (60 s), and some patience.
      terminationGracePeriodSeconds: 135
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      # Two replicas of a shard on one machine die together. Each revision is spread by itself: counted together with the pods that it
      # replaces, it would end up stacked.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: crema-memory
          matchLabelKeys: [pod-template-hash]
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: crema-memory
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: crema-node
          image: crema-node
          env:
            # The running pods with this label, ready or not.
            - name: CREMA_SEED
              value: k8s:app.kubernetes.io/name=crema-memory
            # No cluster is founded before this many pods have met. Keep it above half of the pods that start while there is no cluster.
            - name: CREMA_BOOTSTRAP_EXPECT
              value: "3"
            # One shard at first, and more when the data or the load need them.
            - name: CREMA_SHARDS
              value: auto
            # Redis clients see one server. Use yes for clients in cluster mode.
            - name: CREMA_CLUSTER_ENABLED
              value: "no"
            - name: CREMA_HOST
              value: "0.0.0.0"
            - name: CREMA_SECRET_FILE
              value: /etc/crema/cluster.key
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
            # There only where Kubernetes copies this label from the machine to its pods (PodTopologyLabelsAdmission). Elsewhere it is
            # empty, which is as if it were not set.
            - name: CREMA_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            # SIGTERM moves what the pod holds to the others. A gigabyte needs about a quarter of a minute.
            - name: CREMA_DRAIN_TIMEOUT
              value: 60s
            # As many as the cores requested below. Without a CPU limit, auto would count all cores of the machine.
            - name: CREMA_WORKERS
              value: "2"
            - name: CREMA_MAX_MEMORY
              value: 512mb
          ports:
            - name: cluster
              containerPort: 7946
              protocol: TCP
            - name: gossip
              containerPort: 7946
              protocol: UDP
            - name: redis
              containerPort: 6380
            - name: http
              containerPort: 7980
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 5
            failureThreshold: 12
          # Never /readyz: when a majority is lost nobody is ready, and killing those who live makes it worse.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # An election makes every node not ready for a moment. Only three misses in a row take a pod out of the Service.
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          # Before SIGTERM, while the Service forgets the pod and it still serves: wait until the shards have settled after the
          # pod before. The drain itself needs no hook, SIGTERM is enough. After 60 s it goes all the same.
          lifecycle:
            preStop:
              exec:
                command: ["crema", "health", "--safe-to-stop", "--wait", "60s"]
          # No limit of processor time: a throttled process looks to the others like one that is about to die.
          resources:
            requests:
              cpu: "2"
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            # The folder, not the file alone: that would stay as it was when the Secret changes.
            - name: secret
              mountPath: /etc/crema
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: crema-secret
            # 0400 in octal. Kubernetes lets fsGroup read it, too.
            defaultMode: 256
