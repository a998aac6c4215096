{{- $name := include "verbatim.name" . }}
{{- if .Values.monitoring.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "verbatim.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "verbatim.selector" . | nindent 6 }}
      app.kubernetes.io/component: orderers
  endpoints:
    - port: metrics
      interval: {{ .Values.monitoring.serviceMonitor.interval }}
      {{- if eq .Values.access "clients" }}
      authorization:
        credentials:
          name: {{ required "monitoring.serviceMonitor.tokenSecret is missing: the metrics need the token of an operator." .Values.monitoring.serviceMonitor.tokenSecret | quote }}
          key: token
      {{- end }}
      {{- if .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}-1.{{ include "verbatim.domain" . }}
        {{- if .Values.tls.hasCa }}
        ca:
          secret: {name: {{ .Values.tls.secret | quote }}, key: ca.crt}
        {{- end }}
      {{- end }}
      relabelings:
        # The alerts take one job for one network. A pod keeps its name when its address changes.
        - {action: replace, targetLabel: job, replacement: verbatim/{{ .Release.Namespace }}/{{ $name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.monitoring.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "verbatim.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
