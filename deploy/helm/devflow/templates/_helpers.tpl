{{/* The prefix of all names. Its length leaves room for the suffixes of a StatefulSet's labels. */}}
{{- define "devflow.name" -}}
{{- $name := ternary .Release.Name (printf "%s-devflow" .Release.Name) (contains "devflow" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,43}$" $name) -}}
{{- fail "the release name must start with a letter, have no dots, and have at most 36 characters" -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* These two take the root context and a component. */}}
{{- define "devflow.selector" -}}
app.kubernetes.io/name: devflow
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end -}}

{{- define "devflow.labels" -}}
{{ include "devflow.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end -}}

{{- define "devflow.image" -}}
{{- $repository := required "set image.repository to an image built from deploy/Containerfile" .Values.image.repository -}}
{{- printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) -}}
{{- end -}}

{{- define "devflow.secret" -}}
{{- .Values.existingSecret | default (include "devflow.name" .) -}}
{{- end -}}

{{/* The host that listeners bind. */}}
{{- define "devflow.any" -}}
{{- ternary "[::]" "0.0.0.0" .Values.ipv6 -}}
{{- end -}}

{{- define "devflow.publicUrl" -}}
{{- if .Values.publicUrl -}}
{{- .Values.publicUrl -}}
{{- else if .Values.ingress.enabled -}}
{{- printf "%s://%s" (ternary "http" "https" (empty .Values.ingress.tlsSecret)) .Values.ingress.host -}}
{{- end -}}
{{- end -}}

{{/* The chart's settings for nodes and frontends, as variables. */}}
{{- define "devflow.settings" -}}
{{- $name := include "devflow.name" . -}}
{{- $nodes := list -}}
{{- range until (int .Values.storage.replicas) -}}
{{- $nodes = append $nodes (printf "%s-storage-%d.%s-storage.%s.svc.%s" $name . $name $.Release.Namespace $.Values.clusterDomain) -}}
{{- end -}}
DEVFLOW_DATA: /var/lib/devflow
DEVFLOW_CONFIG: /etc/devflow/config/devflow.toml
DEVFLOW_CLUSTER__NODES: {{ join "," $nodes | quote }}
DEVFLOW_CLUSTER__LISTEN: {{ ternary "::" "0.0.0.0" .Values.ipv6 | quote }}
DEVFLOW_CLUSTER__JOIN_SECRET_FILE: /etc/devflow/secrets/join-secret
{{- if .Values.encryptionKeysSecret }}
DEVFLOW_SECRETS__KEY_FILE: /etc/devflow/secrets/keys
{{- end }}
{{- with .Values.s3.url }}
DEVFLOW_NODE__COLD__URL: {{ quote . }}
{{- end }}
{{- with .Values.s3.endpoint }}
AWS_ENDPOINT_URL: {{ quote . }}
AWS_ALLOW_HTTP: {{ hasPrefix "http://" . | quote }}
{{- end }}
{{- with .Values.s3.region }}
AWS_REGION: {{ quote . }}
{{- end }}
{{- end -}}

{{/* The values of frontend as JSON, with a request for ephemeral storage and with caches that fit into it. */}}
{{- define "devflow.frontend" -}}
{{- $own := deepCopy .Values.frontend -}}
{{- $size := $own.ephemeralStorage -}}
{{- $hasOwnCaches := regexMatch "(?i)(\\b|__)(cache|answer|disk)_bytes" (print .Values.config (toJson $own.env)) -}}
{{- if not (or $size $hasOwnCaches (contains "ephemeral-storage" (toJson $own.resources))) -}}
{{- $size = "8Gi" -}}
{{- end -}}
{{- if $size -}}
{{- $_ := mergeOverwrite $own (dict "resources" (dict "requests" (dict "ephemeral-storage" $size))) -}}
{{- if not $hasOwnCaches -}}
{{- range $name, $eighths := dict "DISK_BYTES" 7 "CACHE_BYTES" 4 "ANSWER_BYTES" 1 "BLOBS__CACHE_BYTES" 2 -}}
{{- $bytes := mul (trimSuffix "Gi" $size) $eighths 134217728 | toString -}}
{{- $_ := set $own "env" (append ($own.env | default list) (dict "name" (print "DEVFLOW_FRONTEND__" $name) "value" $bytes)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $own -}}
{{- end -}}

{{/* The next three take the root context and the values of storage or frontend. */}}
{{- define "devflow.podAnnotations" -}}
{{- $ := first . -}}
checksum/config: {{ print (include "devflow.settings" $) $.Values.config | sha256sum | quote }}
{{- with (last .).podAnnotations }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The fields of a Pod's spec that nodes and frontends share. It ends within the list of volumes. */}}
{{- define "devflow.pod" -}}
{{- $ := first . -}}
{{- $own := last . -}}
serviceAccountName: {{ include "devflow.name" $ }}
automountServiceAccountToken: false
enableServiceLinks: false
terminationGracePeriodSeconds: 60
securityContext: {{ toJson $.Values.podSecurityContext }}
imagePullSecrets: {{ toJson $.Values.image.pullSecrets }}
nodeSelector: {{ toJson $own.nodeSelector }}
tolerations: {{ toJson $own.tolerations }}
{{- with $own.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
volumes:
  - name: config
    configMap: { name: {{ include "devflow.name" $ }}-config }
  - name: secrets
    projected:
      defaultMode: 288 # 0440
      sources:
        - secret:
            name: {{ include "devflow.secret" $ | quote }}
            items: [{ key: join-secret, path: join-secret }]
        {{- with $.Values.encryptionKeysSecret }}
        - secret:
            name: {{ quote . }}
            items: [{ key: keys, path: keys }]
        {{- end }}
  - { name: tmp, emptyDir: {} }
  {{- range $own.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}

{{/* The shared fields of the container. It ends within the list of variables. */}}
{{- define "devflow.container" -}}
{{- $ := first . -}}
{{- $own := last . -}}
image: {{ include "devflow.image" $ | quote }}
imagePullPolicy: {{ $.Values.image.pullPolicy }}
securityContext: {{ toJson $.Values.securityContext }}
resources: {{ toJson $own.resources }}
# A process listens only once it has joined and opened its data, which may take 30 minutes.
startupProbe:
  httpGet: { path: /healthz, port: http }
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 360
livenessProbe:
  httpGet: { path: /healthz, port: http }
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: { path: /readyz, port: http }
  periodSeconds: 5
  timeoutSeconds: 3
volumeMounts:
  - { name: data, mountPath: /var/lib/devflow }
  - { name: config, mountPath: /etc/devflow/config, readOnly: true }
  - { name: secrets, mountPath: /etc/devflow/secrets, readOnly: true }
  - { name: tmp, mountPath: /tmp }
  {{- range $own.volumeMounts }}
  - {{ toJson . }}
  {{- end }}
envFrom:
  - configMapRef: { name: {{ include "devflow.name" $ }}-settings }
  {{- with $.Values.s3.existingSecret }}
  - secretRef: { name: {{ quote . }} }
  {{- end }}
env:
  {{- $hasOwnToken := regexMatch `(?im)metrics(__|\.|\s*=\s*\{[^}]*|\](\n([^\[\n].*)?)*\n\s*)token` (print $.Values.config (toJson $own.env)) }}
  {{- if not $hasOwnToken }}
  - name: DEVFLOW_METRICS__TOKEN
    valueFrom:
      secretKeyRef: { name: {{ include "devflow.secret" $ | quote }}, key: metrics-token, optional: true }
  {{- end }}
  {{- with $.Values.postgresql.existingSecret }}
  - name: DEVFLOW_DATABASE__URL
    valueFrom:
      secretKeyRef: { name: {{ quote . }}, key: {{ quote $.Values.postgresql.key }} }
  {{- end }}
  {{- range $own.env }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}
