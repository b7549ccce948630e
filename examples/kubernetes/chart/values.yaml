# These defaults follow docs/guides/production.md.

# Objects are named <release>-crema, or <release> if that contains "crema". Do not change these two after the installation.
nameOverride: ""
fullnameOverride: ""
# A release that was installed with the chart of 0.6.0 keeps its names, volumes and max-memory. `helm template` and Argo CD cannot
# see the cluster, so there auto assumes such a release, unless the chart is a dependency or a name is overridden. Set false there
# for a release that has, or should get, the standard names.
legacyNames: auto

image:
  # The repository to which you have pushed a build of examples/container/Dockerfile. Required.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: ""
  pullSecrets: []

# With persistence, scale down by one pod at a time, and run `crema health --safe-to-stop` in between.
replicas: 3

# The Secret whose key `cluster.key` holds the output of `crema secret`. The chart does not generate it, because a second
# rendering would then replace it. Pods reload a changed Secret within two minutes.
secretName: crema-secret

persistence:
  # true runs a StatefulSet with a volume for each pod. false runs a Deployment, which loses its data if all pods stop at once
  # and there is no backup. This cannot be changed after the installation.
  enabled: true
  # Allow three times max-memory plus 160 MiB, and min-free-disk on top. Helm alone cannot change the size later:
  # see "Growing the volumes" in docs/guides/kubernetes.md.
  size: 10Gi
  storageClass: ""

# Flags of crema-node, without their dashes. See docs/reference/options.md.
settings:
  # A full store refuses writes, and a full cache evicts keys.
  # The preset and some other settings belong to the cluster. Run `crema config set` before you change one here, or the pods do not start.
  preset: store
  # Use one worker for each core that a pod may use. Without a CPU limit, auto would count all cores of the machine.
  workers: 2

# A node derives its max-memory from the memory limit: it subtracts 512 MiB for each worker, and divides by 2.5, or by 1.5 without
# persistence. These values give 512 MiB with persistence. If you raise them, check persistence.size.
# Request a core for each worker of a busy cluster.
# There is no CPU limit, because the other nodes take a throttled process for a failing one.
# The ephemeral storage is for the temporary files of copies under load, which may take four times the data, and of full backups.
resources:
  requests:
    cpu: "1"
    ephemeral-storage: 4Gi
    memory: 2304Mi
  limits:
    memory: 2304Mi

stop:
  # With persistence, a deleted pod keeps running while a majority needs it, for example during an upgrade while another pod is down.
  # Without, it keeps running while its last copies are taken over. Kubernetes needs a limit for this wait, after which it kills the
  # pod. 0 stands for a week with persistence, and five minutes without.
  # A deleted pod that hangs, or whose machine does, takes all of this time. With Karpenter, keep the sum of both values well below the
  # NodePool's terminationGracePeriod. See "Limits of a waiting stop" in docs/guides/kubernetes.md.
  waitSeconds: 0
  # The time for handing over its work. Without persistence that includes its data, which takes about 15 seconds for each gigabyte.
  drainSeconds: 60

# What the scheduler does when it cannot spread the pods evenly: DoNotSchedule or ScheduleAnyway.
spread:
  machines: DoNotSchedule
  zones: ScheduleAnyway

backups:
  # s3://bucket/prefix enables automatic backups.
  location: ""
  # A newly founded cluster first loads the latest backup from that location. A store without persistence always does.
  restore: true
  # The URL of an S3 server other than AWS.
  endpoint: ""
  # The Secret whose key `backup.key` encrypts the backups. An empty name stores them unencrypted.
  keySecretName: crema-backup-key
  # A Secret with variables such as AWS_ACCESS_KEY_ID. Leave it empty if the service account has access to the bucket.
  credentialsSecretName: ""

tls:
  # A Secret with tls.crt and tls.key enables HTTPS, TLS for Redis clients, and user logins of CremaClient.
  secretName: ""
  # The key of that Secret with the CA, for Prometheus and for `crema` in the pods. Use "" for a public CA, as with ACME.
  caKey: ca.crt
  # A name that the certificate covers. The default is <name>.<namespace>.svc.
  serverName: ""

monitoring:
  # Whether to create a ServiceMonitor and a PrometheusRule: true, false, or auto if the Prometheus Operator is installed.
  enabled: auto
  # The Secret with the `username` and `password` of a user who has the rule +crema|status.
  secretName: crema-monitoring
  # The labels by which your Prometheus selects both objects.
  labels: {}

networkPolicy:
  # The policy admits only Crema's own pods and the peers below.
  enabled: false
  # NetworkPolicy peers for applications and Prometheus. An empty list opens the Redis and HTTP ports to everybody, and the cluster
  # port, which CremaClient uses, to nobody else.
  clients: []

# The Service for clients. A CremaClient must also reach the pods' own addresses.
service:
  type: ClusterIP
  annotations: {}

# On OpenShift the three ids of 1000 are left out. Elsewhere null removes a field.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile:
    type: RuntimeDefault

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: ["ALL"]

commonLabels: {}
podLabels: {}
serviceAccountAnnotations: {}
podAnnotations: {}
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
