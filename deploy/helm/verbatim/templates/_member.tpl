{{/* The containers and volumes of a member's pod. It is idle, and live, until `verbatim join` has run in it. */}}
{{- define "verbatim.memberPod" -}}
{{- $values := .Values }}
{{- if ne (int $values.replicas) 1 }}
{{- fail "A member has one orderer: set replicas to 1." }}
{{- end }}
{{- if or (include "verbatim.isFabric" .) (include "verbatim.hasCounter" .) (include "verbatim.gateway.enabled" .) $values.rdma.enabled
  $values.tls.secret $values.settings (ne $values.access "clients") $values.monitoring.serviceMonitor.enabled }}
{{- fail "member excludes fabric, counter, gateways, rdma, tls, settings, access and serviceMonitor: its settings are in its volume." }}
{{- end }}
{{- $probe := `exec verbatim probe --home "$(cat "$VERBATIM_START_FILE")"` -}}
containers:
  - name: orderer
    image: {{ include "verbatim.image" . }}
    imagePullPolicy: {{ $values.image.pullPolicy }}
    args: [/opt/verbatim/deploy/container/member.sh]
    env:
      - {name: VERBATIM_HOME, value: /var/lib/verbatim}
      - {name: VERBATIM_ORDERER_HOME, value: ""}
      - {name: VERBATIM_START_FILE, value: /var/lib/verbatim/start}
    terminationMessagePolicy: FallbackToLogsOnError
    ports:
      - {name: api, containerPort: 8001}
      - {name: orderers, containerPort: 7001}
      - {name: metrics, containerPort: 8101}
    # A start may read a long ledger after a crash: up to 30 minutes.
    livenessProbe:
      exec: {command: [sh, -c, {{ printf `[ ! -s "$VERBATIM_START_FILE" ] || %s --live` $probe | quote }}]}
      periodSeconds: 60
      timeoutSeconds: 15
      failureThreshold: 30
    readinessProbe:
      exec: {command: [sh, -c, {{ quote $probe }}]}
      periodSeconds: 10
      timeoutSeconds: 10
    resources: {{- toYaml $values.resources | nindent 6 }}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
    volumeMounts:
      - {name: data, mountPath: /var/lib/verbatim}
      - {name: tmp, mountPath: /tmp}
volumes:
  - name: tmp
    emptyDir: {}
{{- end }}
