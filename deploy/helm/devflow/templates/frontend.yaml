{{- $name := include "devflow.name" . -}}
{{- $labels := include "devflow.labels" (list . "frontend") -}}
{{- $selector := include "devflow.selector" (list . "frontend") -}}
{{- $own := list . (include "devflow.frontend" . | fromJson) -}}
{{- $any := include "devflow.any" . -}}
{{- $url := include "devflow.publicUrl" . -}}
{{- $sshUrl := .Values.ssh.publicUrl -}}
{{- if and $url (not $sshUrl) -}}
{{- $sshUrl = printf "ssh://git@%s:%d" (regexReplaceAll ":[0-9]+$" (urlParse $url).host "") (int .Values.ssh.port) -}}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-frontend
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: {{ int .Values.frontend.replicas }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations: {{- include "devflow.podAnnotations" $own | nindent 8 }}
    spec:
      {{- include "devflow.pod" $own | nindent 6 }}
        - { name: data, emptyDir: { sizeLimit: {{ quote .Values.frontend.cacheSize }} } }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $selector | nindent 14 }}
      containers:
        - name: frontend
          args: [frontend, "--http={{ $any }}:3000", "--ssh={{ $any }}:2222", "--metrics={{ $any }}:9100"]
          ports:
            - { name: http, containerPort: 3000 }
            - { name: ssh, containerPort: 2222 }
            - { name: metrics, containerPort: 9100 }
          lifecycle:
            # Requests keep arriving until every proxy has dropped the Pod.
            preStop:
              exec: { command: [sleep, "5"] }
          {{- include "devflow.container" $own | nindent 10 }}
            - name: DEVFLOW_ADMIN__PASSWORD
              valueFrom:
                secretKeyRef: { name: {{ include "devflow.secret" . | quote }}, key: admin-password }
            - { name: DEVFLOW_SSH__ENABLED, value: {{ quote .Values.ssh.enabled }} }
            {{- with $url }}
            - { name: DEVFLOW_FRONTEND__PUBLIC_URL, value: {{ quote . }} }
            {{- end }}
            {{- with $sshUrl }}
            - { name: DEVFLOW_FRONTEND__SSH__PUBLIC_URL, value: {{ quote . }} }
            {{- end }}
            {{- with .Values.trustedProxies }}
            - { name: DEVFLOW_FRONTEND__TRUSTED_PROXIES, value: {{ join "," . | quote }} }
            - { name: DEVFLOW_FRONTEND__SSH__PROXY_PROTOCOL, value: {{ $.Values.ssh.proxyProtocol | default false | quote }} }
            {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-frontend
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- $selector | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- $selector | nindent 4 }}
  ports: [{ name: http, port: 3000, targetPort: http }]
---
# Apart from the other Services, which may be public.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-metrics
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- $selector | nindent 4 }}
  ports: [{ name: metrics, port: 9100 }]
{{- if .Values.ssh.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ssh
  labels: {{- $labels | nindent 4 }}
  annotations: {{ toJson .Values.ssh.annotations }}
spec:
  type: {{ .Values.ssh.type }}
  {{- if ne .Values.ssh.type "ClusterIP" }}
  # Connection limits and the audit log need the clients' addresses.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- $selector | nindent 4 }}
  ports: [{ name: ssh, port: {{ int .Values.ssh.port }}, targetPort: ssh }]
{{- end }}
{{- if .Values.ingress.enabled }}
{{- $host := required "set ingress.host" .Values.ingress.host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
  annotations: {{ toJson .Values.ingress.annotations }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls: [{ hosts: [{{ quote $host }}], secretName: {{ quote . }} }]
  {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ $name }}, port: { name: http } }
{{- end }}
