# Lets every node agent run docker jobs, on the host's Docker engine:
#
#   docker compose -f deploy/compose.yaml -f deploy/containers.yaml up
#
# Anyone who can register a job then controls that engine, so compose.yaml alone does not allow it. A task's ports
# are published on 127.0.0.1, or on STEPPE_TASK_ADDRESS, and /v1/service/NAME returns that address.

x-socket: &socket ${STEPPE_DOCKER_SOCKET:-/var/run/docker.sock}:/var/run/docker.sock

x-with-engine: &with-engine
  entrypoint: [/bin/sh, /docker-jobs-node.sh]
  environment:
    STEPPE_DOCKER_PUBLISH: ${STEPPE_TASK_ADDRESS:-127.0.0.1}
  volumes: [*socket, &entrypoint "./docker-jobs-node.sh:/docker-jobs-node.sh:ro"]
  depends_on: { task-cleanup: { condition: service_started } }

# Where earlier releases kept these nodes' data. A new cluster writes nothing there.
x-first-node: &first-node
  <<: *with-engine
  volumes: [*socket, *entrypoint, "${STEPPE_EARLIER_DATA:-/var/lib/steppe-demo}:/var/lib/steppe-demo"]

services:
  # Compose does not know the tasks' containers. This service stops after the node agents, and removes them.
  task-cleanup:
    image: ${STEPPE_IMAGE:-steppe:dev}
    pull_policy: never
    entrypoint: [node, /remove-tasks.mjs]
    user: "0:0"
    restart: unless-stopped
    read_only: true
    network_mode: none
    stop_grace_period: 60s
    healthcheck: { disable: true }
    volumes: [*socket, "./remove-tasks.js:/remove-tasks.mjs:ro"]
    depends_on: { certificates: { condition: service_completed_successfully } }
  us-client-1: *first-node
  us-client-2: *with-engine
  eu-client-1: *first-node
  eu-client-2: *with-engine
  ap-client-1: *first-node
  ap-client-2: *with-engine
