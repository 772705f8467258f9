# Three storage nodes and two frontends on one machine; see docs/install.md.
# JOIN_SECRET, ADMIN_PASSWORD and DEVFLOW_METRICS__TOKEN come from the file .env beside this one, or from the environment.
name: devflow

x-settings: &settings
  DEVFLOW_CLUSTER__NODES: node1,node2,node3
  DEVFLOW_CLUSTER__JOIN_SECRET: ${JOIN_SECRET:?generate one with openssl rand -hex 32}
  # The bearer token with which Prometheus reads /metrics on port 9100. It is passed on if it is set.
  DEVFLOW_METRICS__TOKEN:

x-process: &process
  image: ${IMAGE:-devflow:latest}
  # The image is built locally. One of that name in a public registry is not this project's.
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 45s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-node: &node
  <<: *process
  command: [storage-node, --http, ":9100"]
  environment: *settings

x-frontend: &frontend
  <<: *process
  command: [frontend, --http, ":3000", --ssh, ":2222", --metrics, ":9100"]
  depends_on: [node1, node2, node3]
  environment:
    <<: *settings
    DEVFLOW_ADMIN__PASSWORD: ${ADMIN_PASSWORD:?choose the first password of the account admin}
    DEVFLOW_FRONTEND__SSH__PUBLIC_URL: ssh://git@${SSH_HOST:-localhost}:${SSH_PORT:-2222}

services:
  node1: { <<: *node, hostname: node1, volumes: ["node1:/var/lib/devflow"] }
  node2: { <<: *node, hostname: node2, volumes: ["node2:/var/lib/devflow"] }
  node3: { <<: *node, hostname: node3, volumes: ["node3:/var/lib/devflow"] }
  frontend1:
    <<: *frontend
    volumes: ["frontend1:/var/lib/devflow"]
    ports: ["${BIND:-127.0.0.1}:${HTTP_PORT_1:-3000}:3000", "${BIND:-127.0.0.1}:${SSH_PORT:-2222}:2222"]
  frontend2:
    <<: *frontend
    volumes: ["frontend2:/var/lib/devflow"]
    ports: ["${BIND:-127.0.0.1}:${HTTP_PORT_2:-3001}:3000"]

volumes: { node1: {}, node2: {}, node3: {}, frontend1: {}, frontend2: {} }
