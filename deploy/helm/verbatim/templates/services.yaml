{{- $name := include "verbatim.name" . }}
# For clients: the orderers that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  sessionAffinity: {{ .Values.service.sessionAffinity }}
  selector: {{- include "verbatim.selector" . | nindent 4 }}
  ports:
    - name: api
      port: {{ .Values.service.port }}
      targetPort: api
    {{- if .Values.member }}
    - {name: orderers, port: 7001, targetPort: orderers}
  # The other members must reach the orderer before it has a quorum.
  publishNotReadyAddresses: true
    {{- else }}
      appProtocol: {{ empty .Values.tls.secret | ternary "http" "https" }}
    {{- end }}
---
# The host names of the orderers. They must resolve before a pod is ready, which needs a quorum.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-orderers
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "verbatim.labels" . | nindent 4 }}
    app.kubernetes.io/component: orderers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "verbatim.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 8001, targetPort: api}
    - {name: orderers, port: {{ include "verbatim.ordererPort" . }}, targetPort: orderers}
    {{- if include "verbatim.isFabric" . }}
    - {name: admin, port: 7150, targetPort: admin}
    {{- end }}
    - {name: metrics, port: 8101, targetPort: metrics}
