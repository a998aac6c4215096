{{/* The name of the release is in the host names of block 0, so nothing is added to it. */}}
{{- define "verbatim.name" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" .Release.Name) }}
{{- fail "The name of the release must begin with a letter, and have at most 50 letters, digits and dashes." }}
{{- end }}
{{- .Release.Name }}
{{- end }}

{{- define "verbatim.selector" -}}
app.kubernetes.io/name: verbatim
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "verbatim.labels" -}}
{{ include "verbatim.selector" . }}
{{ include "verbatim.releaseLabels" . }}
{{- end }}

{{- define "verbatim.releaseLabels" -}}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The domain of the pods' host names. */}}
{{- define "verbatim.domain" -}}
{{ include "verbatim.name" . }}-orderers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "verbatim.networkSecret" -}}
{{ .Values.secrets.network | default (printf "%s-network" (include "verbatim.name" .)) | quote }}
{{- end }}

{{/* The port at which the orderers reach each other. */}}
{{- define "verbatim.ordererPort" -}}
{{ include "verbatim.isFabric" . | empty | ternary 7001 7050 }}
{{- end }}

{{- define "verbatim.faultModel" -}}
{{- if and (not .Values.faultModel) (has (int .Values.replicas) (list 2 3)) }}
{{- fail "Two or three replicas tolerate no fault in the default fault model. Set faultModel as in the channel config." }}
{{- end }}
{{- .Values.faultModel | default "byzantine" }}
{{- end }}

{{/* f: the number of orderers that may fail, as in ledger/fault-model.ts. */}}
{{- define "verbatim.faults" -}}
{{ div (sub .Values.replicas 1) (eq (include "verbatim.faultModel" .) "byzantine" | ternary 3 2) }}
{{- end }}

{{/* `helm upgrade --reuse-values` keeps the values of an older chart, which lack this one. */}}
{{- define "verbatim.updateStrategy" -}}
{{ .Values.updateStrategy | default "RollingUpdate" }}
{{- end }}

{{- define "verbatim.image" -}}
{{- $repository := required "image.repository is missing: build the Dockerfile, push the image, and name it here." .Values.image.repository }}
{{- $name := printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- list $name .Values.image.digest | compact | join "@" | quote }}
{{- end }}

{{/* The numbers are repeated here, because `helm upgrade --reuse-values` may keep values that lack them. */}}
{{- define "verbatim.podSecurityContext" -}}
{{- $context := dict
  "runAsNonRoot" true
  "runAsUser" 10001
  "runAsGroup" 10001
  "fsGroup" 10001
  "fsGroupChangePolicy" "OnRootMismatch"
  "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- if eq (toString $value) "auto" }}
{{- $_ := unset $context $key }}
{{- else }}
{{- $_ := set $context $key $value }}
{{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{/* The file of settings that all orderers share. */}}
{{- define "verbatim.settings" -}}
{{- if and .Values.tls.clientCaSecret (or (not .Values.tls.secret) (ne .Values.access "clients")) }}
{{- fail "tls.clientCaSecret needs tls.secret, and access: clients." }}
{{- end }}
{{- include (include "verbatim.isFabric" . | empty | ternary "verbatim.restSettings" "verbatim.fabricSettings") . }}
{{- end }}

{{/* orderer.json. Each orderer has its id in VERBATIM_ID. */}}
{{- define "verbatim.restSettings" -}}
{{- $values := .Values }}
{{- $name := include "verbatim.name" . }}
{{- if and $values.rdma.enabled (ne (len $values.rdma.addresses) (int $values.replicas)) }}
{{- fail "rdma.addresses must have one address for each orderer." }}
{{- end }}
{{- $endpoints := dict }}
{{- $tcp := dict }}
{{- $verbs := dict }}
{{- range $index := until (int $values.replicas) }}
{{- $id := add1 $index | toString }}
{{- $host := printf "%s-%s.%s" $name $id (include "verbatim.domain" $) }}
{{- $_ := set $endpoints $id (printf "%s://%s:8001" (empty $values.tls.secret | ternary "http" "https") $host) }}
{{- $_ := set $tcp $id (printf "%s:7001" $host) }}
{{- if $values.rdma.enabled }}
{{- $address := index $values.rdma.addresses $index }}
{{- $_ := set $verbs $id (printf (contains ":" $address | ternary "[%s]:7002" "%s:7002") $address) }}
{{- end }}
{{- end }}
{{- /* "::" accepts IPv4, too, but not every node has IPv6. */}}
{{- $any := $values.ipv6 | ternary "[::]" "0.0.0.0" }}
{{- $settings := dict
  "genesis" "/etc/verbatim/network/genesis.block"
  "key" (include "verbatim.hasOwnKeys" . | empty | ternary "/run/verbatim/key.pem" "key.pem")
  "drainSeconds" $values.drainSeconds
  "api" (dict
    "listen" (printf "%s:8001" $any)
    "access" $values.access
    "clientsFile" "/etc/verbatim/network/clients.json"
    "tokenFile" "/etc/verbatim/network/orderers.token"
    "signForClients" (eq $values.access "clients")
    "endpoints" $endpoints)
  "operations" (dict "listen" (printf "%s:8101" $any))
  "transport" ($values.rdma.enabled | ternary
    (dict "provider" "verbs" "addresses" $verbs "fallback" $tcp)
    (dict "provider" "tcp" "addresses" $tcp)) }}
{{- if $values.tls.secret }}
{{- $_ := set $settings "tls" (dict
  "certificateFile" "/etc/verbatim/tls/tls.crt"
  "keyFile" "/etc/verbatim/tls/tls.key"
  "caFile" ($values.tls.hasCa | ternary "/etc/verbatim/tls/ca.crt" "")
  "clientCaFile" (empty $values.tls.clientCaSecret | ternary "" "/etc/verbatim/client-ca/ca.crt")) }}
{{- end }}
{{- if include "verbatim.hasCounter" . }}
{{- $_ := set $settings "counter" (dict "socket" (include "verbatim.counter.socket" .)) }}
{{- end }}
{{- range $key := list "id" "copiedFolder" "drainSeconds" "connectSeconds" }}
{{- if hasKey $values.settings $key }}
{{- fail (printf "settings.%s cannot be set: see docs/kubernetes.md." $key) }}
{{- end }}
{{- end }}
{{- $settings = mustMergeOverwrite $settings (deepCopy $values.settings) }}
{{- $_ := set $settings.api "hosts" (include "verbatim.hosts" (list . $settings.api.hosts) | splitList ",") }}
{{- toPrettyJson $settings }}
{{- end }}

{{/*
The names of the Service, and then those in the settings, with commas. Without TLS, an orderer refuses other names to
browsers, and to the `fetch` of Node 26, which looks the same. The name without `.svc` is left out: it may be a web site.
*/}}
{{- define "verbatim.hosts" -}}
{{- $root := first . }}
{{- $name := include "verbatim.name" $root }}
{{- $service := printf "%s.%s.svc" $name $root.Release.Namespace }}
{{- list $name $service (print $service "." $root.Values.clusterDomain) (last . | join ",") | compact | join "," }}
{{- end }}

{{- define "verbatim.environment" -}}
- name: VERBATIM_ID
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
{{- if include "verbatim.isFabric" . }}
- {name: FABRIC_CFG_PATH, value: /etc/verbatim/settings}
# For `verbatim backup`.
- {name: VERBATIM_ORDERER_HOME, value: /etc/verbatim/settings}
{{- end }}
{{- end }}

{{/* An orderer for Fabric answers at its operations port, also before it has joined a channel. */}}
{{- define "verbatim.probe" -}}
httpGet:
  path: {{ .path }}
  port: {{ include "verbatim.isFabric" . | empty | ternary "api" "metrics" }}
  scheme: {{ empty .Values.tls.secret | ternary "HTTP" "HTTPS" }}
{{- end }}
