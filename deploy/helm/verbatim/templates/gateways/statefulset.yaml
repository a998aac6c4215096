{{- if include "verbatim.gateway.enabled" . }}
{{- $name := include "verbatim.gateway.name" . }}
{{- $gateways := .Values.gateways }}
{{- $mounts := include "verbatim.gateway.mounts" . | fromYaml }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.gateway.labels" . | nindent 4 }}
spec:
  replicas: {{ $gateways.replicas }}
  ordinals: {start: 1}
  serviceName: {{ $name }}s
  # Gateways do not depend on each other.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "verbatim.gateway.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "verbatim.gateway.labels" . | nindent 8 }}
        {{- with $gateways.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with $gateways.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # The variables of the Service verbatim-gateway would begin like those of the settings.
      enableServiceLinks: false
      # A gateway finishes the snapshot that it is writing.
      terminationGracePeriodSeconds: 30
      securityContext: {{- include "verbatim.podSecurityContext" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      {{- with $gateways.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with $gateways.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $gateways.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ .Values.antiAffinity.topologyKey | quote }}
                labelSelector:
                  matchLabels: {{- include "verbatim.gateway.selector" . | nindent 20 }}
      containers:
        - name: gateway
          image: {{ include "verbatim.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # The group of the pod can read the files of a Secret, and a gateway rejects such a key.
          args:
            - sh
            - -c
            - umask 077 && cat /etc/verbatim/key/key.pem >/run/verbatim/key.pem && exec verbatim coordination start
          env: {{- include "verbatim.gateway.environment" . | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - {name: clients, containerPort: 2181}
            - {name: operations, containerPort: 9181}
          # /livez needs no orderers, and responds while a snapshot is loaded.
          startupProbe:
            httpGet: {path: /livez, port: operations}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: operations}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: operations}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources: {{- toYaml $gateways.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: snapshots, mountPath: /var/lib/verbatim}
            - {name: private-key, mountPath: /run/verbatim}
            {{- range $volume, $_ := $mounts }}
            - {name: {{ $volume }}, mountPath: /etc/verbatim/{{ $volume }}, readOnly: true}
            {{- end }}
      volumes:
        - name: private-key
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        {{- range $volume, $mount := $mounts }}
        - name: {{ $volume }}
          secret:
            secretName: {{ $mount.secret | quote }}
            # The mode is 0440.
            defaultMode: 288
            items:
              {{- range $mount.files }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: snapshots
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $gateways.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ $gateways.persistence.size }}}
{{- end }}
