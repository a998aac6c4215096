{{- $name := include "verbatim.name" . }}
{{- $isFabric := include "verbatim.isFabric" . }}
{{- $hasCounter := include "verbatim.hasCounter" . }}
{{- $hasOwnKeys := include "verbatim.hasOwnKeys" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  ordinals: {start: 1}
  serviceName: {{ $name }}-orderers
  # No orderer is ready before a quorum runs, so none may wait for another one.
  podManagementPolicy: Parallel
  # An upgrade replaces one pod at a time, when the previous one has been ready for this long.
  # It does not wait for pods with lower numbers: see upgrade-guard.yaml.
  updateStrategy:
    type: {{ include "verbatim.updateStrategy" . }}
    {{- if eq (include "verbatim.updateStrategy" .) "OnDelete" }}
    rollingUpdate: null
    {{- end }}
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "verbatim.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "verbatim.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/settings: {{ include "verbatim.settings" . | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: orderer
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ $name }}
      # Only the init containers get a token.
      automountServiceAccountToken: false
      # The variables of a Service, such as one named verbatim-api, would be read as settings.
      enableServiceLinks: false
      # An orderer exits within 9 s after drainSeconds.
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 15 }}
      securityContext: {{- include "verbatim.podSecurityContext" . | nindent 8 }}
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity.mode "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ .Values.antiAffinity.topologyKey | quote }}
              labelSelector:
                matchLabels: {{- include "verbatim.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ .Values.antiAffinity.topologyKey | quote }}
                labelSelector:
                  matchLabels: {{- include "verbatim.selector" . | nindent 20 }}
          {{- end }}
      {{- if .Values.antiAffinity.spreadOverZones }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "verbatim.selector" . | nindent 14 }}
      {{- end }}
      {{- if .Values.member }}
      {{- include "verbatim.memberPod" . | nindent 6 }}
      {{- else }}
      initContainers:
        {{- if $hasCounter }}
        {{- include "verbatim.counter.seed" . | nindent 8 }}
        {{- end }}
        {{- if $hasOwnKeys }}
        {{- include "verbatim.cardContainers" . | nindent 8 }}
        {{- end }}
        # Creates the folder in an empty volume, and gives the orderer its own key and no other one.
        - name: seed
          {{- include "verbatim.initContainer" . | nindent 10 }}
          args:
            {{- if $isFabric }}
            # Only the key: a channel gets its folder when it is joined.
            - tar
            - -xzf
            - /etc/verbatim/keys/orderer$(VERBATIM_ID).tgz
            - -C
            - /run/verbatim
            - msp
            - tls
            {{- else }}
            - verbatim
            - seed
            - --settings=/etc/verbatim/settings/orderer.json
            - --records=kubernetes
            {{- if not $hasOwnKeys }}
            - --key=/etc/verbatim/keys/orderer$(VERBATIM_ID).pem
            {{- end }}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/verbatim}
            - {name: key, mountPath: /run/verbatim}
            - {name: settings, mountPath: /etc/verbatim/settings, readOnly: true}
            - {name: network, mountPath: /etc/verbatim/network, readOnly: true}
            {{- if not $hasOwnKeys }}
            - {name: keys, mountPath: /etc/verbatim/keys, readOnly: true}
            {{- end }}
            {{- if not $isFabric }}
            - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
      containers:
        - name: orderer
          image: {{ include "verbatim.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if .Values.rdma.enabled }}
          # Only the first program gets the capability. It passes it on to the image's entry point.
          command: [with-ipc-lock, --inh-caps=+ipc_lock, --ambient-caps=+ipc_lock, tini, -s, --]
          {{- end }}
          args:
            {{- if $isFabric }}
            - orderer
            {{- else }}
            # Node 20 does not start with this option. The shell replaces itself by Node.
            - sh
            - -c
            - if node --disable-sigusr1 --version >/dev/null 2>&1; then set -- --disable-sigusr1 "$@"; fi; exec node "$@"
            - node
            - --enable-source-maps
            - --max-semi-space-size=4
            - --v8-pool-size=1
            - --no-memory-reducer
            - /opt/verbatim/out/orderer/main.js
            {{- end }}
          env:
            {{- include "verbatim.environment" . | nindent 12 }}
            # Not in the ConfigMap: pods of the previous version read that too, and reject settings that they do not know.
            - name: {{ $isFabric | empty | ternary "VERBATIM_CONNECT_SECONDS" "ORDERER_VERBATIM_CONNECTSECONDS" }}
              value: {{ kindIs "invalid" .Values.connectSeconds | ternary 60 .Values.connectSeconds | quote }}
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - {name: api, containerPort: 8001}
            - {name: orderers, containerPort: {{ include "verbatim.ordererPort" . }}}
            {{- if $isFabric }}
            - {name: admin, containerPort: 7150}
            {{- end }}
            - {name: metrics, containerPort: 8101}
          # /livez needs no quorum. A start may read a long ledger after a crash: up to 30 minutes.
          startupProbe:
            {{- include "verbatim.probe" (dict "path" "/livez" "Values" .Values) | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          livenessProbe:
            {{- include "verbatim.probe" (dict "path" "/livez" "Values" .Values) | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A view change fails /readyz for a moment.
          readinessProbe:
            {{- include "verbatim.probe" (dict "path" "/readyz" "Values" .Values) | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          {{- $resources := deepCopy .Values.resources }}
          {{- if .Values.rdma.enabled }}
          {{- $resources = mustMerge $resources (dict "limits" (dict .Values.rdma.resource 1)) }}
          {{- end }}
          resources: {{- toYaml $resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              {{- if .Values.rdma.enabled }}
              add: [IPC_LOCK]
              {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/verbatim}
            - {name: tmp, mountPath: /tmp}
            - {name: key, mountPath: /run/verbatim, readOnly: true}
            - {name: settings, mountPath: /etc/verbatim/settings, readOnly: true}
            - {name: network, mountPath: /etc/verbatim/network, readOnly: true}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /etc/verbatim/tls, readOnly: true}
            {{- end }}
            {{- if .Values.tls.clientCaSecret }}
            - {name: client-ca, mountPath: /etc/verbatim/client-ca, readOnly: true}
            {{- end }}
            {{- if $hasCounter }}
            - {name: counter-socket, mountPath: {{ include "verbatim.counter.socket" . | dir }}, readOnly: true}
            {{- end }}
        {{- if $hasCounter }}
        {{- include "verbatim.counter.process" . | nindent 8 }}
        {{- end }}
      volumes:
        - name: key
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        # `verbatim backup` needs it for a pruned ledger.
        - name: tmp
          emptyDir: {}
        - name: settings
          configMap: {name: {{ $name }}-settings}
        # The mode is 0440.
        - name: network
          secret: {secretName: {{ include "verbatim.networkSecret" . }}, {{ if $hasOwnKeys }}optional: true, {{ end }}defaultMode: 288}
        {{- if not $hasOwnKeys }}
        - name: keys
          secret: {secretName: {{ .Values.secrets.keys | default (printf "%s-keys" $name) | quote }}, defaultMode: 288}
        {{- end }}
        {{- with .Values.tls.secret }}
        - name: tls
          secret: {secretName: {{ . | quote }}, defaultMode: 288}
        {{- end }}
        {{- with .Values.tls.clientCaSecret }}
        - name: client-ca
          secret:
            secretName: {{ . | quote }}
            defaultMode: 288
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        {{- if $hasCounter }}
        - name: counter-socket
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        {{- if not $hasOwnKeys }}
        - name: counter-keys
          secret: {secretName: {{ .Values.secrets.counters | default (printf "%s-counters" $name) | quote }}, defaultMode: 288}
        {{- end }}
        {{- end }}
        - name: service-account
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap:
                  name: kube-root-ca.crt
                  items: [{key: ca.crt, path: ca.crt}]
              - downwardAPI:
                  items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.persistence.size }}}
    {{- if $hasCounter }}
    - metadata:
        name: counter
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.counter.persistence.storageClass | default .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.counter.persistence.size }}}
    {{- end }}
