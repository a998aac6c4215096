{{/* Not empty if the orderers and counters of one owner make their keys in their volumes. */}}
{{- define "verbatim.hasOwnKeys" -}}
{{- if eq (.Values.keys | default "secrets") "volumes" }}
{{- if include "verbatim.isFabric" . }}
{{- fail "fabric.enabled needs keys: secrets, because a CA issues the identities." }}
{{- end }}
{{- "true" }}
{{- end }}
{{- end }}

{{- define "verbatim.initContainer" -}}
image: {{ include "verbatim.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env: {{- include "verbatim.environment" . | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The log of `card` is the card. The pod then waits for the Secret with block 0, which is made from all cards. */}}
{{- define "verbatim.cardContainers" -}}
{{- $counterFolder := include "verbatim.counter.socket" . | dir -}}
- name: card
  {{- include "verbatim.initContainer" . | nindent 2 }}
  args: [verbatim, seed, --card, --settings=/etc/verbatim/settings/orderer.json, --counter-entry={{ $counterFolder }}/entry]
  volumeMounts:
    - {name: data, mountPath: /var/lib/verbatim}
    - {name: settings, mountPath: /etc/verbatim/settings, readOnly: true}
    {{- if include "verbatim.hasCounter" . }}
    - {name: counter-socket, mountPath: {{ $counterFolder }}, readOnly: true}
    {{- end }}
- name: wait
  {{- include "verbatim.initContainer" . | nindent 2 }}
  args: [sh, -c, "trap 'exit 1' TERM; until [ -e /etc/verbatim/network/genesis.block ]; do sleep 1; done"]
  volumeMounts:
    - {name: network, mountPath: /etc/verbatim/network, readOnly: true}
{{- end }}
