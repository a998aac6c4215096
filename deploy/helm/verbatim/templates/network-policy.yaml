{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "verbatim.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "verbatim.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: {{ include "verbatim.ordererPort" . }}}, {port: 8001}]
      from:
        - podSelector:
            matchLabels: {{- include "verbatim.selector" . | nindent 14 }}
    {{- if include "verbatim.isFabric" . }}
    - ports: [{port: 7050}]
      {{- with .Values.fabric.clientsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: 7150}]
      {{- with .Values.fabric.adminFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- if include "verbatim.gateway.enabled" . }}
    - ports: [{port: 8001}]
      from:
        - podSelector:
            matchLabels: {{- include "verbatim.gateway.selector" . | nindent 14 }}
    {{- end }}
    - ports: [{port: 8001}{{ if .Values.member }}, {port: 7001}{{ end }}]
      {{- with .Values.networkPolicy.apiFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: 8101}]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
