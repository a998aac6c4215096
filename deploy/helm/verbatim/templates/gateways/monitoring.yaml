{{- if and (include "verbatim.gateway.enabled" .) .Values.monitoring.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "verbatim.gateway.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "verbatim.gateway.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "verbatim.gateway.selector" . | nindent 6 }}
      app.kubernetes.io/component: gateways
  endpoints:
    - port: operations
      interval: {{ .Values.monitoring.serviceMonitor.interval }}
      relabelings:
        # The alerts recognise gateways by the name of their job.
        - {action: replace, targetLabel: job, replacement: verbatim-gateways/{{ .Release.Namespace }}/{{ include "verbatim.name" . }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
