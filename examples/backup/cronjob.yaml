# A backup of the whole cluster every hour, straight to object storage. The script is crema-backup beside this file:
#
#   crema password --secret-file cluster.key > client.password
#   kubectl create secret generic crema-password --from-file=client.password
#   kubectl create configmap crema-backup --from-file=examples/backup/crema-backup
#   kubectl apply -f examples/backup/cronjob.yaml
#   kubectl create job --from=cronjob/crema-backup crema-backup-now
#
# Fill in the image and BACKUP_UPLOAD. The image holds crema and the program that uploads: for example examples/container/Dockerfile
# with awscli installed. A rule of the bucket removes old backups.
#
# When the secret of the nodes changes, make both lines of the password anew before the last of the steps in docs/guides/security.md, the second
# one with `--dry-run=client -o yaml | kubectl apply -f -` at its end. The next backup takes it.

apiVersion: batch/v1
kind: CronJob
metadata:
  name: crema-backup
  labels:
    app.kubernetes.io/name: crema-backup
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  # One that could not start in time is left out.
  startingDeadlineSeconds: 1800
  jobTemplate:
    spec:
      backoffLimit: 2
      # A backup that hangs must not keep the next ones away.
      activeDeadlineSeconds: 3000
      template:
        metadata:
          labels:
            app.kubernetes.io/name: crema-backup
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          # For a bucket that knows pods by their service account, name that here instead.
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: crema-node-with-uploader
              command: ["bash", "/scripts/crema-backup"]
              env:
                # The Service that leads to ready nodes: crema-memory for nodes without disks.
                - name: CREMA_HTTP
                  value: crema:7980
                - name: CREMA_PASSWORD
                  valueFrom:
                    secretKeyRef:
                      name: crema-password
                      key: client.password
                # Reads the backup from its standard input. BACKUP_NAME is set for it.
                - name: BACKUP_UPLOAD
                  value: aws s3 cp - "s3://example-backups/$BACKUP_NAME"
              resources:
                requests:
                  cpu: 250m
                  memory: 512Mi
                limits:
                  memory: 512Mi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: ["ALL"]
              volumeMounts:
                - name: script
                  mountPath: /scripts
                # One shard at a time waits here.
                - name: temporary
                  mountPath: /tmp
          volumes:
            - name: script
              configMap:
                name: crema-backup
            - name: temporary
              emptyDir: {}
