# Three Crema nodes with a disk each. Every pod comes back under its name, with its disk, and most likely another address.
#
#   crema secret > cluster.key
#   kubectl create secret generic crema-secret --from-file=cluster.key
#   kubectl apply -f examples/kubernetes/statefulset.yaml
#   kubectl exec crema-0 -- crema status
#
# Set the image, the storage and the memory to what you have. docs/guides/deploying.md has the rest.
#
# Clients need the password that `crema password --secret-file cluster.key` prints; probes need none. For each step that changes the
# secret (docs/guides/security.md), add `--dry-run=client -o yaml | kubectl apply -f -` to the second line. Pods take it within two minutes,
# without a restart.

# How the nodes find each other. It must name pods that are not ready: before the cluster is founded none of them is.
apiVersion: v1
kind: Service
metadata:
  name: crema-peers
  labels:
    app.kubernetes.io/name: crema
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: crema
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
  name: crema
  labels:
    app.kubernetes.io/name: crema
spec:
  selector:
    app.kubernetes.io/name: crema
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
  name: crema
  labels:
    app.kubernetes.io/name: crema
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: crema
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: crema
  labels:
    app.kubernetes.io/name: crema
spec:
  serviceName: crema-peers
  replicas: 3
  # All at once: the first pod is ready only when a majority of the seeds is there to found the cluster with, and in order the
  # second would be started only when the first is ready. Updates still go one by one.
  podManagementPolicy: Parallel
  # Read by updates: so long a pod must have been ready before the next one is replaced.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: crema
  template:
    metadata:
      labels:
        app.kubernetes.io/name: crema
    spec:
      # A Service called crema would put CREMA_PORT=tcp://... into the environment, which is no port.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The wait of the preStop hook (90 s), the hand-over after it (up to 25 s), and some patience.
      terminationGracePeriodSeconds: 130
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      # Two replicas of a shard on one machine die together.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: crema
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: crema
      containers:
        - name: crema-node
          image: crema-node
          env:
            # Three names, three seats, whatever DNS knows of them when a pod looks: two of the three must meet before anything is
            # founded, and two pods that see only themselves found nothing. Pods of higher numbers are not in the list: they only join.
            - name: CREMA_SEED
              value: "crema-0.crema-peers:7946,crema-1.crema-peers:7946,crema-2.crema-peers:7946"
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
            # The address, not the name: a known node at a new address is told to all by gossip, at once, while a name may lead to the old
            # address for as long as DNS servers remember it.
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
            - name: CREMA_DATA_DIR
              value: /var/lib/crema
            # A pod needs longer to come back than a process: its replicas are not made anew elsewhere meanwhile.
            - name: CREMA_DEAD_GRACE
              value: 5m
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
          # The process has time to read its log.
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 5
            failureThreshold: 60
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
          # Before SIGTERM, while the Service forgets the pod: wait until no shard would miss it, so that an update never takes a
          # pod whose neighbour has not caught up yet. After 90 s it goes all the same.
          lifecycle:
            preStop:
              exec:
                command: ["crema", "health", "--safe-to-stop", "--wait", "90s"]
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
            - name: data
              mountPath: /var/lib/crema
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
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 10Gi
