apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "verbatim.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ include "verbatim.faults" . }}
  selector:
    matchLabels: {{- include "verbatim.selector" . | nindent 6 }}
