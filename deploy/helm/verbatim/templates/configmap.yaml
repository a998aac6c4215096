{{- if not .Values.member }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "verbatim.name" . }}-settings
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.labels" . | nindent 4 }}
data:
  orderer.{{ include "verbatim.isFabric" . | empty | ternary "json" "yaml" }}: | {{- include "verbatim.settings" . | nindent 4 }}
{{- end }}
