# See docs/kubernetes.md.

image:
  # Required: the image that you built from deploy/Containerfile.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# A Secret with the keys join-secret, admin-password and metrics-token. Without one, the chart generates them, which
# works with `helm install` and `helm upgrade` but not with tools that run `helm template`.
existingSecret: ""
# A Secret whose key "keys" holds more encryption keys, the newest last.
encryptionKeysSecret: ""

# The address that users open. Default: that of the ingress, or else each request's Host.
publicUrl: ""
# Networks whose forwarding and PROXY headers are trusted, such as that of the ingress controller's Pods.
trustedProxies: []
# Further settings for all nodes and frontends, as TOML text; see docs/configuration.md.
config: ""

clusterDomain: cluster.local
# Listen on IPv6, which on Linux includes IPv4.
ipv6: false

storage:
  replicas: 3
  size: 100Gi
  # Default: the cluster's default class. Local disks are best, because the nodes replicate.
  storageClass: ""
  # "required" keeps the nodes on different machines. "preferred" is for trials on fewer machines.
  antiAffinity: required
  # An upgrade leaves the Pods with lower numbers as they are.
  updatePartition: 0
  resources:
    requests: { cpu: 500m, memory: 2Gi }
  env: []
  volumes: []
  volumeMounts: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

frontend:
  replicas: 2
  # The disk space that each Pod requests, in whole Gi. The caches are sized to fit, unless you set their sizes.
  # Default: 8Gi, except in a release that sets its own sizes.
  ephemeralStorage: ""
  # The limit of the caches' emptyDir, beyond which the Pod is evicted.
  cacheSize: 50Gi
  resources:
    requests: { cpu: 500m, memory: 1Gi }
  env: []
  volumes: []
  volumeMounts: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

service:
  type: ClusterIP
  annotations: {}

ssh:
  enabled: true
  type: ClusterIP
  port: 22
  # The address on pages, such as ssh://git@ssh.example.org. Default: the host of publicUrl and this port.
  publicUrl: ""
  # Whether trustedProxies may name SSH clients with the PROXY protocol. Turn it on only if the load balancer sends it.
  proxyProtocol: false
  annotations: {}

ingress:
  enabled: false
  host: ""
  className: ""
  # The Secret with the host's certificate. With one, the default publicUrl is https.
  tlsSecret: ""
  annotations: {}

postgresql:
  # A Secret that holds postgres://USER:PASSWORD@HOST/NAME. Default: the built-in replicated SQLite.
  # Each frontend opens up to 20 connections. Allow for one more frontend during an upgrade.
  existingSecret: ""
  key: url

s3:
  # The cold store, as s3://BUCKET/PREFIX. Default: none.
  url: ""
  endpoint: ""
  region: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, for the cold store and for backups.
  existingSecret: ""

runner:
  enabled: false
  # A registration token, or a Secret in the runners' namespace whose key "token" holds one.
  token: ""
  existingSecret: ""
  # Default: RELEASE-runners. It must differ from the release's, whose Secrets jobs could otherwise mount.
  namespace: ""
  createNamespace: true
  # The forge's address for runners. Default: its Service.
  url: ""
  labels: ["ubuntu-latest:host"]
  # An image with devflow and the jobs' tools, such as that of deploy/runner.Containerfile. Default: the forge's.
  image: ""
  # Secrets in the runners' namespace for pulling both images. Default: copies of image.pullSecrets.
  pullSecrets: []
  maxJobs: 10
  # The time after which a Job whose Pod has not started is deleted. Default: 15m.
  startTimeout: ""
  # The metadata and spec of each job's Pod, whose first container is the runner.
  podTemplate:
    spec:
      containers:
        - resources:
            requests: { cpu: "1", memory: 2Gi, ephemeral-storage: 4Gi }
            limits: { memory: 4Gi }
  resources:
    requests: { cpu: 10m, memory: 64Mi }
    limits: { memory: 256Mi }

serviceMonitor:
  # Needs the Prometheus Operator, which reads the key metrics-token of the Secret.
  enabled: false
  interval: 30s
  labels: {}

serviceAccount:
  annotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
