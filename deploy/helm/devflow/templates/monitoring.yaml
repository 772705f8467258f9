{{- if .Values.serviceMonitor.enabled }}
{{- range $component, $job := dict "storage" "devflow-node" "frontend" "devflow-frontend" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "devflow.name" $ }}-{{ $component }}
  labels: {{ merge (include "devflow.labels" (list $ $component) | fromYaml) $.Values.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{- include "devflow.selector" (list $ $component) | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $.Values.serviceMonitor.interval }}
      authorization:
        credentials: { name: {{ include "devflow.secret" $ | quote }}, key: metrics-token }
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- end }}
