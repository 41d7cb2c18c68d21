# steppe chaos run -compose compose.yaml -compose replica.yaml -probe http://127.0.0.1:8080/ -fault 'partition eu'    passes
services:
  app:
    environment: { DATABASES: "db,replica" }
  replica:
    image: ${REDIS_IMAGE:-redis:7}
    command: redis-server --protected-mode no --replicaof db 6379 --repl-diskless-sync-delay 0
    healthcheck: { test: "redis-cli info replication | grep -q master_link_status:up", interval: 1s, retries: 30 }
    labels: { steppe.region: us }
