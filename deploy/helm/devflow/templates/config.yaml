{{- $name := include "devflow.name" . -}}
{{- $labels := include "devflow.labels" (list . "config") -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-settings
  labels: {{- $labels | nindent 4 }}
data: {{- include "devflow.settings" . | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-config
  labels: {{- $labels | nindent 4 }}
data:
  devflow.toml: {{ toJson .Values.config }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- if not .Values.existingSecret }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- if and (not $stored) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-storage-0" $name)) }}
{{- fail (printf "the storage volumes exist, but the Secret %s with their join secret does not: restore it, or set existingSecret" $name) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
  annotations:
    # The volumes outlive the release, and are of no use without the secret.
    helm.sh/resource-policy: keep
data:
  join-secret: {{ get $stored "join-secret" | default (randAlphaNum 48 | b64enc) | quote }}
  admin-password: {{ get $stored "admin-password" | default (randAlphaNum 24 | b64enc) | quote }}
  metrics-token: {{ get $stored "metrics-token" | default (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
