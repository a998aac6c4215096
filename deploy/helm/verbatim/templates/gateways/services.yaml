{{- if include "verbatim.gateway.enabled" . }}
{{- $name := include "verbatim.gateway.name" . }}
# For clients: the gateways that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.gateway.labels" . | nindent 4 }}
  {{- with .Values.gateways.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.gateways.service.type }}
  selector: {{- include "verbatim.gateway.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: {{ .Values.gateways.service.port }}, targetPort: clients}
---
# The host names of the gateways, for clients that list each. Some do not start if one does not resolve.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}s
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "verbatim.gateway.labels" . | nindent 4 }}
    app.kubernetes.io/component: gateways
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "verbatim.gateway.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 2181, targetPort: clients}
    - {name: operations, port: 9181, targetPort: operations}
{{- end }}
