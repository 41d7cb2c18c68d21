# Three regions on one machine: docker compose -f deploy/compose.yaml up
#
#   default               one NATS node, two servers, one worker and one node agent per region
#   --env-file ha.env     profile ha: three NATS nodes, three servers, two workers, two node agents
#   --profile monitoring  Prometheus on http://127.0.0.1:9090, Grafana on http://127.0.0.1:3000
#
# HTTP APIs: us http://127.0.0.1:4646, eu :5646, ap :6646 (first server of each; the second has :4656 …,
# the third :4666 …). NATS and gRPC use mutual TLS; certificates are created at the first start.

# One service builds or pulls each image, and the others depend on it: Compose builds services in parallel, and the
# containerd image store fails when two builds export the same tag.
x-steppe: &steppe
  image: ${STEPPE_IMAGE:-steppe:dev}
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Tini reaps orphaned task processes and forwards signals.
  init: true
  stop_grace_period: 15s
  logging: &logging
    driver: json-file
    options: { max-size: 10m, max-file: "2" }
  healthcheck:
    interval: ${STEPPE_HEALTH_INTERVAL:-10s}

x-server: &server
  <<: *steppe
  pull_policy: never
  depends_on: { certificates: { condition: service_completed_successfully } }

# A node agent is root, so that it can run its tasks as another user, who cannot read its key or data.
x-client: &client
  <<: *server
  user: "0:0"
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETPCAP, SETUID]
  command: [agent, -config, /task-user.hcl, -config, /etc/steppe/client.hcl]

x-nats: &nats
  image: &nats-image ${STEPPE_NATS_IMAGE:-steppe-nats:dev}
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: *logging
  healthcheck:
    interval: ${STEPPE_HEALTH_INTERVAL:-10s}
  depends_on:
    certificates: { condition: service_completed_successfully }
    nats-image: { condition: service_completed_successfully }

services:
  # Creates missing certificates in deploy/certificates and exits. Runs as root to set the owner of each key.
  certificates:
    <<: *steppe
    build:
      context: ..
      dockerfile: deploy/Dockerfile
      args: { NODE_IMAGE: "${NODE_IMAGE:-node:26-slim}" }
    restart: "no"
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    entrypoint: ["/bin/sh", "/etc/steppe/certificates.sh", /certificates]
    command: []
    environment: { STEPPE_TLS: "${STEPPE_TLS:-on}", HOST_FOLDER: "${STEPPE_CERTIFICATES:-./certificates}" }
    healthcheck: { disable: true }
    volumes:
      - ./certificates.sh:/etc/steppe/certificates.sh:ro
      - ${STEPPE_CERTIFICATES:-./certificates}:/certificates
  # Only provides the image. A region's node cannot, because any region may be started alone.
  nats-image:
    image: *nats-image
    build:
      context: nats
      args: { NATS_IMAGE: "${NATS_IMAGE:-nats:2.15-alpine}" }
    entrypoint: [nats-server, --version]
    network_mode: none
    cap_drop: [ALL]
    healthcheck: { disable: true }

  # Region us
  us-nats-1:
    <<: *nats
    hostname: us-nats-1
    networks: [us]
    environment:
      REGION: us
      NODE: "1"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/us-nats:/certs:ro
      - us-nats-1:/data
  us-nats-2:
    <<: *nats
    hostname: us-nats-2
    profiles: [ha]
    networks: [us]
    environment:
      REGION: us
      NODE: "2"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/us-nats:/certs:ro
      - us-nats-2:/data
  us-nats-3:
    <<: *nats
    hostname: us-nats-3
    profiles: [ha]
    networks: [us]
    environment:
      REGION: us
      NODE: "3"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/us-nats:/certs:ro
      - us-nats-3:/data
  us-server-1:
    <<: *server
    hostname: us-server-1
    networks: [us, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:4646:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-server-1", "region": "us", "advertise": { "rpc": "us-server-1", "http": "us-server-1" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["us-nats-1:4222", "us-nats-2:4222", "us-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-server:/certs:ro
      - us-server-1:/data
  us-server-2:
    <<: *server
    hostname: us-server-2
    networks: [us, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:4656:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-server-2", "region": "us", "advertise": { "rpc": "us-server-2", "http": "us-server-2" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["us-nats-1:4222", "us-nats-2:4222", "us-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-server:/certs:ro
      - us-server-2:/data
  us-server-3:
    <<: *server
    hostname: us-server-3
    profiles: [ha]
    networks: [us, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:4666:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-server-3", "region": "us", "advertise": { "rpc": "us-server-3", "http": "us-server-3" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["us-nats-1:4222", "us-nats-2:4222", "us-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-server:/certs:ro
      - us-server-3:/data
  us-worker-1:
    <<: *server
    hostname: us-worker-1
    networks: [us]
    command: [worker, -config, /etc/steppe/worker.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-worker-1", "region": "us",
          "nats": { "servers": ["us-nats-1:4222", "us-nats-2:4222", "us-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-worker:/certs:ro
  us-worker-2:
    <<: *server
    hostname: us-worker-2
    profiles: [ha]
    networks: [us]
    command: [worker, -config, /etc/steppe/worker.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-worker-2", "region": "us",
          "nats": { "servers": ["us-nats-1:4222", "us-nats-2:4222", "us-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-worker:/certs:ro
  us-client-1:
    <<: *client
    hostname: us-client-1
    networks: { us: {}, wan: { aliases: [us-client-1.wan] } }
    environment:
      {
        STEPPE_NODE_HOST: us-client-1.wan,
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-client-1", "region": "us", "advertise": { "http": "us-client-1" },
          "client": { "servers": ["us-server-1", "us-server-2", "us-server-3"] } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ./task-user.hcl:/task-user.hcl:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-client:/certs:ro
      - us-client-1:/data
  us-client-2:
    <<: *client
    hostname: us-client-2
    profiles: [ha]
    networks: { us: {}, wan: { aliases: [us-client-2.wan] } }
    environment:
      {
        STEPPE_NODE_HOST: us-client-2.wan,
        STEPPE_LOCAL_CONFIG: '{
          "name": "us-client-2", "region": "us", "advertise": { "http": "us-client-2" },
          "client": { "servers": ["us-server-1", "us-server-2", "us-server-3"] } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ./task-user.hcl:/task-user.hcl:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/us-client:/certs:ro
      - us-client-2:/data

  # Region eu
  eu-nats-1:
    <<: *nats
    hostname: eu-nats-1
    networks: [eu]
    environment:
      REGION: eu
      NODE: "1"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-nats:/certs:ro
      - eu-nats-1:/data
  eu-nats-2:
    <<: *nats
    hostname: eu-nats-2
    profiles: [ha]
    networks: [eu]
    environment:
      REGION: eu
      NODE: "2"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-nats:/certs:ro
      - eu-nats-2:/data
  eu-nats-3:
    <<: *nats
    hostname: eu-nats-3
    profiles: [ha]
    networks: [eu]
    environment:
      REGION: eu
      NODE: "3"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-nats:/certs:ro
      - eu-nats-3:/data
  eu-server-1:
    <<: *server
    hostname: eu-server-1
    networks: [eu, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:5646:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-server-1", "region": "eu", "advertise": { "rpc": "eu-server-1", "http": "eu-server-1" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["eu-nats-1:4222", "eu-nats-2:4222", "eu-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-server:/certs:ro
      - eu-server-1:/data
  eu-server-2:
    <<: *server
    hostname: eu-server-2
    networks: [eu, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:5656:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-server-2", "region": "eu", "advertise": { "rpc": "eu-server-2", "http": "eu-server-2" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["eu-nats-1:4222", "eu-nats-2:4222", "eu-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-server:/certs:ro
      - eu-server-2:/data
  eu-server-3:
    <<: *server
    hostname: eu-server-3
    profiles: [ha]
    networks: [eu, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:5666:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-server-3", "region": "eu", "advertise": { "rpc": "eu-server-3", "http": "eu-server-3" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["eu-nats-1:4222", "eu-nats-2:4222", "eu-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-server:/certs:ro
      - eu-server-3:/data
  eu-worker-1:
    <<: *server
    hostname: eu-worker-1
    networks: [eu]
    command: [worker, -config, /etc/steppe/worker.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-worker-1", "region": "eu",
          "nats": { "servers": ["eu-nats-1:4222", "eu-nats-2:4222", "eu-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-worker:/certs:ro
  eu-worker-2:
    <<: *server
    hostname: eu-worker-2
    profiles: [ha]
    networks: [eu]
    command: [worker, -config, /etc/steppe/worker.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-worker-2", "region": "eu",
          "nats": { "servers": ["eu-nats-1:4222", "eu-nats-2:4222", "eu-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-worker:/certs:ro
  eu-client-1:
    <<: *client
    hostname: eu-client-1
    networks: { eu: {}, wan: { aliases: [eu-client-1.wan] } }
    environment:
      {
        STEPPE_NODE_HOST: eu-client-1.wan,
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-client-1", "region": "eu", "advertise": { "http": "eu-client-1" },
          "client": { "servers": ["eu-server-1", "eu-server-2", "eu-server-3"] } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ./task-user.hcl:/task-user.hcl:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-client:/certs:ro
      - eu-client-1:/data
  eu-client-2:
    <<: *client
    hostname: eu-client-2
    profiles: [ha]
    networks: { eu: {}, wan: { aliases: [eu-client-2.wan] } }
    environment:
      {
        STEPPE_NODE_HOST: eu-client-2.wan,
        STEPPE_LOCAL_CONFIG: '{
          "name": "eu-client-2", "region": "eu", "advertise": { "http": "eu-client-2" },
          "client": { "servers": ["eu-server-1", "eu-server-2", "eu-server-3"] } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ./task-user.hcl:/task-user.hcl:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/eu-client:/certs:ro
      - eu-client-2:/data

  # Region ap
  ap-nats-1:
    <<: *nats
    hostname: ap-nats-1
    networks: [ap]
    environment:
      REGION: ap
      NODE: "1"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-nats:/certs:ro
      - ap-nats-1:/data
  ap-nats-2:
    <<: *nats
    hostname: ap-nats-2
    profiles: [ha]
    networks: [ap]
    environment:
      REGION: ap
      NODE: "2"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-nats:/certs:ro
      - ap-nats-2:/data
  ap-nats-3:
    <<: *nats
    hostname: ap-nats-3
    profiles: [ha]
    networks: [ap]
    environment:
      REGION: ap
      NODE: "3"
      STEPPE_NATS_NODES: ${STEPPE_NATS_NODES:-1}
      STEPPE_TLS: ${STEPPE_TLS:-on}
    volumes:
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-nats:/certs:ro
      - ap-nats-3:/data
  ap-server-1:
    <<: *server
    hostname: ap-server-1
    networks: [ap, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:6646:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-server-1", "region": "ap", "advertise": { "rpc": "ap-server-1", "http": "ap-server-1" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["ap-nats-1:4222", "ap-nats-2:4222", "ap-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-server:/certs:ro
      - ap-server-1:/data
  ap-server-2:
    <<: *server
    hostname: ap-server-2
    networks: [ap, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:6656:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-server-2", "region": "ap", "advertise": { "rpc": "ap-server-2", "http": "ap-server-2" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["ap-nats-1:4222", "ap-nats-2:4222", "ap-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-server:/certs:ro
      - ap-server-2:/data
  ap-server-3:
    <<: *server
    hostname: ap-server-3
    profiles: [ha]
    networks: [ap, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:6666:4646"]
    command: [agent, -config, /etc/steppe/server.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-server-3", "region": "ap", "advertise": { "rpc": "ap-server-3", "http": "ap-server-3" },
          "server": { "join": ["us-server-1", "eu-server-1", "ap-server-1"] },
          "nats": { "servers": ["ap-nats-1:4222", "ap-nats-2:4222", "ap-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-server:/certs:ro
      - ap-server-3:/data
  ap-worker-1:
    <<: *server
    hostname: ap-worker-1
    networks: [ap]
    command: [worker, -config, /etc/steppe/worker.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-worker-1", "region": "ap",
          "nats": { "servers": ["ap-nats-1:4222", "ap-nats-2:4222", "ap-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-worker:/certs:ro
  ap-worker-2:
    <<: *server
    hostname: ap-worker-2
    profiles: [ha]
    networks: [ap]
    command: [worker, -config, /etc/steppe/worker.hcl]
    environment:
      {
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-worker-2", "region": "ap",
          "nats": { "servers": ["ap-nats-1:4222", "ap-nats-2:4222", "ap-nats-3:4222"], "replicas": ${STEPPE_NATS_NODES:-1} } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-worker:/certs:ro
  ap-client-1:
    <<: *client
    hostname: ap-client-1
    networks: { ap: {}, wan: { aliases: [ap-client-1.wan] } }
    environment:
      {
        STEPPE_NODE_HOST: ap-client-1.wan,
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-client-1", "region": "ap", "advertise": { "http": "ap-client-1" },
          "client": { "servers": ["ap-server-1", "ap-server-2", "ap-server-3"] } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ./task-user.hcl:/task-user.hcl:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-client:/certs:ro
      - ap-client-1:/data
  ap-client-2:
    <<: *client
    hostname: ap-client-2
    profiles: [ha]
    networks: { ap: {}, wan: { aliases: [ap-client-2.wan] } }
    environment:
      {
        STEPPE_NODE_HOST: ap-client-2.wan,
        STEPPE_LOCAL_CONFIG: '{
          "name": "ap-client-2", "region": "ap", "advertise": { "http": "ap-client-2" },
          "client": { "servers": ["ap-server-1", "ap-server-2", "ap-server-3"] } }',
      }
    volumes:
      - ${STEPPE_CONFIG:-./config}:/etc/steppe:ro
      - ./task-user.hcl:/task-user.hcl:ro
      - ${STEPPE_CERTIFICATES:-./certificates}/ap-client:/certs:ro
      - ap-client-2:/data

  # Monitoring
  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.6.0}
    profiles: [monitoring]
    networks: [us, eu, ap, wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:9090:9090"]
    restart: unless-stopped
    volumes:
      - ./monitoring/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - prometheus:/prometheus
  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.2.0}
    profiles: [monitoring]
    networks: [wan]
    ports: ["${STEPPE_PUBLISH:-127.0.0.1}:3000:3000"]
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/steppe.json
    volumes:
      - ./monitoring/grafana/datasource.yaml:/etc/grafana/provisioning/datasources/steppe.yaml:ro
      - ./monitoring/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/steppe.yaml:ro
      - ./monitoring/grafana/steppe.json:/etc/grafana/dashboards/steppe.json:ro

# Each region has its own network. Servers and tasks reach other regions over the wide-area network, so node agents
# advertise their tasks there. Which interface that is, Docker does not say: STEPPE_NODE_HOST names the node's alias on it.
networks:
  us: {}
  eu: {}
  ap: {}
  wan: {}

volumes:
  us-nats-1: {}
  us-nats-2: {}
  us-nats-3: {}
  us-server-1: {}
  us-server-2: {}
  us-server-3: {}
  us-client-1: {}
  us-client-2: {}
  eu-nats-1: {}
  eu-nats-2: {}
  eu-nats-3: {}
  eu-server-1: {}
  eu-server-2: {}
  eu-server-3: {}
  eu-client-1: {}
  eu-client-2: {}
  ap-nats-1: {}
  ap-nats-2: {}
  ap-nats-3: {}
  ap-server-1: {}
  ap-server-2: {}
  ap-server-3: {}
  ap-client-1: {}
  ap-client-2: {}
  prometheus: {}
