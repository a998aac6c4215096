apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "verbatim.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "verbatim.labels" . | nindent 4 }}
spec:
  # The ready pods are connected with each other (`connectSeconds`), so those that remain are a quorum.
  # At least 1: otherwise no node with an orderer could ever be drained.
  maxUnavailable: {{ include "verbatim.faults" . | max 1 }}
  selector:
    matchLabels: {{- include "verbatim.selector" . | nindent 6 }}
