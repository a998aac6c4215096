{{/* Not empty if each pod has a trusted counter. `helm upgrade --reuse-values` may keep values without `counter`. */}}
{{- define "verbatim.hasCounter" -}}
{{- if or (eq (include "verbatim.faultModel" .) "hybrid") (.Values.counter).enabled }}
{{- if not (.Values.counter).persistence }}
{{- fail "The default values of the counter are missing: upgrade with --reset-then-reuse-values." }}
{{- end }}
{{- "true" }}
{{- end }}
{{- end }}

{{- define "verbatim.counter.socket" -}}
/run/verbatim-counter/socket
{{- end }}

{{- define "verbatim.counter.user" -}}
{{- $user := .Values.counter.runAsUser | default 10002 | int64 }}
{{- if eq $user (include "verbatim.podSecurityContext" . | fromYaml | dig "runAsUser" 0 | int64) }}
{{- fail "counter.runAsUser must differ from podSecurityContext.runAsUser: only its own user protects a counter from its orderer." }}
{{- end }}
{{- $user }}
{{- end }}

{{/* What both containers of the counter share. It has the orderer's group, and a user of its own. */}}
{{- define "verbatim.counter.container" -}}
image: {{ include "verbatim.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{- toYaml .Values.counter.resources | nindent 2 }}
securityContext:
  runAsUser: {{ include "verbatim.counter.user" . }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Creates the counter in an empty volume. No other container mounts the keys of the counters. */}}
{{- define "verbatim.counter.seed" -}}
- name: seed-counter
  {{- include "verbatim.counter.container" . | nindent 2 }}
  args:
    - verbatim
    - counter
    - seed
    - --home=/var/lib/verbatim-counter/counter
    {{- if include "verbatim.hasOwnKeys" . }}
    - --entry={{ include "verbatim.counter.socket" . | dir }}/entry
    {{- else }}
    - --records=kubernetes
    - --key=/etc/verbatim/counters/counter$(VERBATIM_ID).pem
    - --entry=/etc/verbatim/counters/counter$(VERBATIM_ID).entry
    {{- end }}
  env: {{- include "verbatim.environment" . | nindent 4 }}
  volumeMounts:
    - {name: counter, mountPath: /var/lib/verbatim-counter}
    {{- if include "verbatim.hasOwnKeys" . }}
    - {name: counter-socket, mountPath: {{ include "verbatim.counter.socket" . | dir }}}
    {{- else }}
    - {name: counter-keys, mountPath: /etc/verbatim/counters, readOnly: true}
    - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
    {{- end }}
{{- end }}

{{- define "verbatim.counter.process" -}}
- name: counter
  {{- include "verbatim.counter.container" . | nindent 2 }}
  args:
    - node
    - --max-semi-space-size=4
    - --v8-pool-size=1
    - --no-memory-reducer
    - /opt/verbatim/out/counter/process/main.js
    - --home=/var/lib/verbatim-counter/counter
    - --socket={{ include "verbatim.counter.socket" . }}
  # The orderer votes while it drains.
  lifecycle:
    preStop:
      exec: {command: [sleep, {{ add .Values.drainSeconds 3 | quote }}]}
  livenessProbe:
    exec: {command: [verbatim, counter, show, --socket={{ include "verbatim.counter.socket" . }}]}
    periodSeconds: 30
    timeoutSeconds: 15
    failureThreshold: 3
  volumeMounts:
    - {name: counter, mountPath: /var/lib/verbatim-counter}
    - {name: counter-socket, mountPath: {{ include "verbatim.counter.socket" . | dir }}}
{{- end }}
