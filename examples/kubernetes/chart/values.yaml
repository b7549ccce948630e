# These defaults follow docs/guides/production.md. All objects are named after the release.

image:
  # The repository to which you have pushed a build of examples/container/Dockerfile. Required.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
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
  # Allow three times max-memory plus 160 MiB, and min-free-disk on top.
  size: 10Gi
  storageClass: ""

# Flags of crema-node, without their dashes. See docs/reference/options.md.
settings:
  shards: auto
  # If you raise this limit, also raise persistence.size and the memory under resources.
  max-memory: 512mb
  # A full cluster refuses writes. Use lfu for a cache.
  eviction: none
  # Redis clients see one server. Use "yes" for clients in cluster mode.
  cluster-enabled: "no"
  # Keep this equal to the requested cores. Without a CPU limit, auto would count all cores of the machine.
  workers: 2

# Allow 2.5 times max-memory, or 1.5 times without persistence, plus 512 MiB for each worker.
# There is no CPU limit, because the other nodes take a throttled process for a failing one.
resources:
  requests:
    cpu: "2"
    memory: 2304Mi
  limits:
    memory: 2304Mi

# A stopping pod first waits until no shard depends on it, and then hands over its work. Without persistence it also hands over
# its data, which takes about 15 seconds for each gigabyte.
stop:
  waitSeconds: 90
  drainSeconds: 60

# What the scheduler does when it cannot spread the pods evenly: DoNotSchedule or ScheduleAnyway.
spread:
  machines: DoNotSchedule
  zones: ScheduleAnyway

backups:
  # s3://bucket/prefix enables automatic backups.
  location: ""
  # A newly founded cluster first loads the latest backup from that location.
  restore: true
  # The URL of an S3 server other than AWS.
  endpoint: ""
  # The Secret whose key `backup.key` encrypts the backups. An empty name stores them unencrypted.
  keySecretName: crema-backup-key
  # A Secret with variables such as AWS_ACCESS_KEY_ID. Leave it empty if the service account has access to the bucket.
  credentialsSecretName: ""

tls:
  # A Secret with tls.crt, tls.key and ca.crt enables HTTPS, TLS for Redis clients, and user logins of CremaClient.
  secretName: ""
  # A name that the certificate covers. The default is <release>.<namespace>.svc.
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

serviceAccountAnnotations: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
