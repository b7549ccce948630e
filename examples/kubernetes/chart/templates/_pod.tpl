{{/* The pod template of both the StatefulSet and the Deployment. */}}
{{- define "crema.pod" -}}
{{- $hasDisk := .Values.persistence.enabled }}
{{- $drainSeconds := add .Values.stop.drainSeconds 15 }}
{{- $backups := .Values.backups }}
{{- $scheme := empty .Values.tls.secretName | ternary "HTTP" "HTTPS" }}
{{- $secrets := list (dict "volume" "secret" "name" .Values.secretName "path" "/etc/crema") }}
{{- if and $backups.location $backups.keySecretName }}
{{- $secrets = append $secrets (dict "volume" "backup-key" "name" $backups.keySecretName "path" "/etc/crema-backup") }}
{{- end }}
{{- with .Values.tls.secretName }}
{{- $secrets = append $secrets (dict "volume" "tls" "name" . "path" "/etc/crema-tls") }}
{{- end -}}
metadata:
  labels:
    {{- include "crema.labels" (list . .Values.podLabels) | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # A Service named crema would otherwise set CREMA_PORT=tcp://..., which crema-node rejects.
  enableServiceLinks: false
  serviceAccountName: {{ include "crema.fullname" . }}
  automountServiceAccountToken: {{ not $hasDisk }}
  # After SIGTERM the node itself waits while others need it. A preStop hook would only delay the hand-over of its votes.
  terminationGracePeriodSeconds: {{ add (.Values.stop.waitSeconds | default (ternary 604800 300 $hasDisk)) $drainSeconds }}
  {{- range $field, $value := pick .Values "affinity" "nodeSelector" "tolerations" "priorityClassName" }}
  {{- if $value }}
  {{- dict $field $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  securityContext:
    {{- include "crema.podSecurityContext" . | nindent 4 }}
  topologySpreadConstraints:
    {{- range $key, $policy := dict "kubernetes.io/hostname" .Values.spread.machines "topology.kubernetes.io/zone" .Values.spread.zones }}
    - maxSkew: 1
      topologyKey: {{ $key }}
      whenUnsatisfiable: {{ $policy }}
      labelSelector:
        matchLabels:
          {{- include "crema.selector" $ | nindent 10 }}
      {{- if not $hasDisk }}
      # Each revision is spread separately. Otherwise a rollout could put the new pods together.
      matchLabelKeys: [pod-template-hash]
      {{- end }}
    {{- end }}
  containers:
    - name: crema-node
      image: "{{ required "image.repository must name your build of examples/container/Dockerfile" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
      {{- with .Values.image.pullPolicy }}
      imagePullPolicy: {{ . }}
      {{- end }}
      env:
        {{- include "crema.environment" . | nindent 8 }}
      {{- with $backups.credentialsSecretName }}
      envFrom:
        - secretRef:
            name: {{ quote . }}
      {{- end }}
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
        httpGet: { path: /healthz, port: http, scheme: {{ $scheme }} }
        periodSeconds: 5
        failureThreshold: 60
        terminationGracePeriodSeconds: {{ $drainSeconds }}
      # Liveness must not use /readyz or /servingz. A quorum loss can fail both, and killing the survivors could lose their data.
      livenessProbe:
        httpGet: { path: /healthz, port: http, scheme: {{ $scheme }} }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        # A failed probe must not wait for the pod's long grace period. The kubelet ends this probe when the pod is deleted.
        terminationGracePeriodSeconds: {{ $drainSeconds }}
      # A starting pod passes once it has its replicas, which paces rollouts. Unlike /readyz, it then passes while any shard serves.
      readinessProbe:
        httpGet: { path: /servingz, port: http, scheme: {{ $scheme }} }
        periodSeconds: 5
        timeoutSeconds: 3
        failureThreshold: 3
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        {{- include "crema.securityContext" . | nindent 8 }}
      volumeMounts:
        {{- if $hasDisk }}
        - name: data
          mountPath: /var/lib/crema
        {{- end }}
        # Secrets are mounted as folders, because Kubernetes does not update a file that is mounted alone.
        {{- range $secrets }}
        - name: {{ .volume }}
          mountPath: {{ .path }}
          readOnly: true
        {{- end }}
        # Backups are buffered here while their destination is slow.
        - name: temporary
          mountPath: /tmp
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    {{- range $secrets }}
    - name: {{ .volume }}
      secret:
        secretName: {{ quote .name }}
        # This is 0400 in octal. Kubernetes also lets fsGroup read the files.
        defaultMode: 256
    {{- end }}
    - name: temporary
      emptyDir: {}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
