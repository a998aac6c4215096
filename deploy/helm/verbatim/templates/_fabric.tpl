{{/* Not empty for orderers of Fabric. `helm upgrade --reuse-values` may keep values that lack this one. */}}
{{- define "verbatim.isFabric" -}}
{{- if (.Values.fabric).enabled }}
{{- if (.Values.gateways).enabled }}
{{- fail "Gateways cannot use the channels of Fabric: gateways.enabled and fabric.enabled exclude each other." }}
{{- end }}
{{- "true" }}
{{- end }}
{{- end }}

{{/* orderer.yaml of all orderers. The init container puts the files of each into /run/verbatim. */}}
{{- define "verbatim.fabricSettings" -}}
{{- $values := .Values }}
{{- $any := $values.ipv6 | ternary "[::]" "0.0.0.0" }}
{{- $roots := list "/run/verbatim/tls/ca.crt" }}
{{- $own := dict "Enabled" true "Certificate" "/run/verbatim/tls/server.crt" "PrivateKey" "/run/verbatim/tls/server.key" }}
{{- $settings := dict
  "General" (dict
    "ListenAddress" $any
    "ListenPort" 7050
    "LocalMSPID" $values.fabric.mspId
    "LocalMSPDir" "/run/verbatim/msp"
    "TLS" (merge (dict "RootCAs" $roots) $own))
  "FileLedger" (dict "Location" "/var/lib/verbatim/ledger")
  "Admin" (dict
    "ListenAddress" (printf "%s:7150" $any)
    "TLS" (merge (dict "ClientAuthRequired" true "ClientRootCAs" $roots) $own))
  "ChannelParticipation" (dict "MaxRequestBodySize" "10 MB")
  "Operations" (dict "ListenAddress" (printf "%s:8101" $any))
  "Metrics" (dict "Provider" "prometheus")
  "Verbatim" (dict
    "ListenAddress" (printf "%s:8001" $any)
    "Access" $values.access
    "ClientsFile" "/etc/verbatim/network/clients.json"
    "DrainSeconds" $values.drainSeconds
    "Transport" (dict "Provider" ($values.rdma.enabled | ternary "verbs" "tcp"))) }}
{{- if $values.tls.secret }}
{{- $tls := dict "Enabled" true "Certificate" "/etc/verbatim/tls/tls.crt" "PrivateKey" "/etc/verbatim/tls/tls.key" }}
{{- if $values.tls.clientCaSecret }}
{{- $_ := set $tls "ClientRootCAs" (list "/etc/verbatim/client-ca/ca.crt") }}
{{- end }}
{{- $_ := set $settings.Verbatim "TLS" $tls }}
{{- $_ := set $settings.Operations "TLS" (deepCopy $tls) }}
{{- end }}
{{- if include "verbatim.hasCounter" . }}
{{- $_ := set $settings.Verbatim "Counter" (dict "Socket" (include "verbatim.counter.socket" .)) }}
{{- end }}
{{- range $key := list "CopiedFolder" "DrainSeconds" "ConnectSeconds" }}
{{- if hasKey (dig "Verbatim" dict $values.settings) $key }}
{{- fail (printf "settings.Verbatim.%s cannot be set: see docs/kubernetes.md." $key) }}
{{- end }}
{{- end }}
{{- $settings = mustMergeOverwrite $settings (deepCopy $values.settings) }}
{{- $_ := set $settings.Verbatim "Hosts" (include "verbatim.hosts" (list . $settings.Verbatim.Hosts) | splitList ",") }}
{{- toYaml $settings }}
{{- end }}
