# Lets the first node agent of each region run containers, on this machine's own engine:
#
#   docker compose -f deploy/compose.yaml -f deploy/containers.yaml up
#
# Whoever can register a job then commands that engine, which is why compose.yaml alone does not allow it. The engine
# mounts a task's folders by their paths on this machine, so an agent's data have the same path inside and outside.

x-with-engine: &with-engine
  user: "0:0"
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
  volumes:
    - ${STEPPE_DOCKER_SOCKET:-/var/run/docker.sock}:/var/run/docker.sock
    - /var/lib/steppe-demo:/var/lib/steppe-demo

services:
  us-client-1:
    <<: *with-engine
    command: [agent, -config, /etc/steppe/client.hcl, -data-dir, /var/lib/steppe-demo/us]
  eu-client-1:
    <<: *with-engine
    command: [agent, -config, /etc/steppe/client.hcl, -data-dir, /var/lib/steppe-demo/eu]
  ap-client-1:
    <<: *with-engine
    command: [agent, -config, /etc/steppe/client.hcl, -data-dir, /var/lib/steppe-demo/ap]
