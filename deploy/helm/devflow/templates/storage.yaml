{{- $name := printf "%s-storage" (include "devflow.name" .) -}}
{{- $labels := include "devflow.labels" (list . "storage") -}}
{{- $selector := include "devflow.selector" (list . "storage") -}}
{{- $own := list . .Values.storage -}}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  # A node is ready only after it has reached the others by name.
  publishNotReadyAddresses: true
  selector: {{- $selector | nindent 4 }}
  ports:
    - { name: control, port: 7000 }
    - { name: bulk, port: 7001 }
    - { name: bulk-quic, port: 7001, protocol: UDP }
    - { name: metrics, port: 9100 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ int .Values.storage.replicas }}
  # The cluster forms only when all nodes run.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { partition: {{ int .Values.storage.updatePartition }} }
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations: {{- include "devflow.podAnnotations" $own | nindent 8 }}
    spec:
      {{- include "devflow.pod" $own | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.storage.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $apart }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ toJson $apart }} }]
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {{ toJson $apart.labelSelector }}
      containers:
        - name: storage
          args: [storage-node, "--http={{ include "devflow.any" . }}:9100"]
          ports:
            - { name: control, containerPort: 7000 }
            - { name: bulk, containerPort: 7001 }
            - { name: bulk-quic, containerPort: 7001, protocol: UDP }
            - { name: http, containerPort: 9100 }
          {{- include "devflow.container" $own | nindent 10 }}
            - name: DEVFLOW_CLUSTER__ADVERTISE
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
