{{/* Not empty if there are gateways. `helm upgrade --reuse-values` may keep values that lack them. */}}
{{- define "verbatim.gateway.enabled" -}}
{{- if (.Values.gateways).enabled }}
{{- if not (and .Values.gateways.replicas .Values.gateways.service .Values.gateways.persistence) }}
{{- fail "The default values of gateways are missing: upgrade with --reset-then-reuse-values." }}
{{- end }}
{{- if and .Values.gateways.clientCaSecret (not .Values.gateways.tlsSecret) }}
{{- fail "gateways.clientCaSecret needs gateways.tlsSecret." }}
{{- end }}
{{- "true" }}
{{- end }}
{{- end }}

{{/* Kubernetes adds 11 characters to the name of a StatefulSet in a label of at most 63. */}}
{{- define "verbatim.gateway.name" -}}
{{- if gt (len .Release.Name) 44 }}
{{- fail "With gateways, the name of the release may have at most 44 characters." }}
{{- end }}
{{- include "verbatim.name" . }}-gateway
{{- end }}

{{/* Another name than that of the orderers, whose selector cannot be changed. */}}
{{- define "verbatim.gateway.selector" -}}
app.kubernetes.io/name: verbatim-gateway
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "verbatim.gateway.labels" -}}
{{ include "verbatim.gateway.selector" . }}
{{ include "verbatim.releaseLabels" . }}
{{- end }}

{{- define "verbatim.gateway.secret" -}}
{{ .Values.gateways.secret | default (include "verbatim.gateway.name" .) | quote }}
{{- end }}

{{- define "verbatim.gateway.environment" -}}
{{- $gateways := .Values.gateways }}
{{- $scheme := empty .Values.tls.secret | ternary "http" "https" }}
{{- $any := .Values.ipv6 | ternary "[::]" "0.0.0.0" }}
{{- $urls := list }}
{{- range $index := until (int .Values.replicas) }}
{{- $urls = append $urls (printf "%s://%s-%d.%s:8001" $scheme (include "verbatim.name" $) (add1 $index) (include "verbatim.domain" $)) }}
{{- end -}}
- {name: VERBATIM_API, value: {{ join "," $urls | quote }}}
{{- if eq .Values.access "clients" }}
- name: VERBATIM_TOKEN
  valueFrom:
    secretKeyRef: {name: {{ include "verbatim.gateway.secret" . }}, key: token}
{{- end }}
{{- if and .Values.tls.secret .Values.tls.hasCa }}
- {name: VERBATIM_CA, value: /etc/verbatim/orderers-ca/ca.crt}
{{- end }}
- {name: VERBATIM_GATEWAY_GENESIS, value: /etc/verbatim/network/genesis.block}
- {name: VERBATIM_GATEWAY_KEY, value: /run/verbatim/key.pem}
- {name: VERBATIM_GATEWAY_SNAPSHOTS, value: /var/lib/verbatim/snapshots}
- {name: VERBATIM_GATEWAY_LISTEN, value: "{{ $any }}:2181"}
- {name: VERBATIM_GATEWAY_OPERATIONS_LISTEN, value: "{{ $any }}:9181"}
{{- if $gateways.tlsSecret }}
- {name: VERBATIM_GATEWAY_TLS_CERT, value: /etc/verbatim/tls/tls.crt}
- {name: VERBATIM_GATEWAY_TLS_KEY, value: /etc/verbatim/tls/tls.key}
{{- end }}
{{- if $gateways.clientCaSecret }}
- {name: VERBATIM_GATEWAY_TLS_CA, value: /etc/verbatim/client-ca/ca.crt}
{{- end }}
{{- if $gateways.saslSecret }}
- {name: VERBATIM_GATEWAY_SASL_USERS, value: /etc/verbatim/sasl/jaas.conf}
{{- end }}
{{- with $gateways.env }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The Secrets that a gateway mounts in /etc/verbatim, each with only the files that it needs. */}}
{{- define "verbatim.gateway.mounts" -}}
network: {secret: {{ include "verbatim.networkSecret" . }}, files: [genesis.block]}
key: {secret: {{ include "verbatim.gateway.secret" . }}, files: [key.pem]}
{{- if and .Values.tls.secret .Values.tls.hasCa }}
orderers-ca: {secret: {{ .Values.tls.secret | quote }}, files: [ca.crt]}
{{- end }}
{{- with .Values.gateways.tlsSecret }}
tls: {secret: {{ . | quote }}, files: [tls.crt, tls.key]}
{{- end }}
{{- with .Values.gateways.clientCaSecret }}
client-ca: {secret: {{ . | quote }}, files: [ca.crt]}
{{- end }}
{{- with .Values.gateways.saslSecret }}
sasl: {secret: {{ . | quote }}, files: [jaas.conf]}
{{- end }}
{{- end }}
