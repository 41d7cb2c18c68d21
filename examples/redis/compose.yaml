# Redis with Sentinel in three regions, with its primary in eu. compose.hcl tests it.
x-replica: &replica
  image: &image ${REDIS_IMAGE:-redis:7}
  # A replica fails reads until it has caught up, and notices a dead link in seconds instead of a minute.
  command: &redis >-
    sh -c 'exec redis-server --protected-mode no --appendonly yes --replica-serve-stale-data no
    --repl-diskless-sync-delay 0 --repl-ping-replica-period 1 --repl-timeout 3 $$ROLE'
  environment: { ROLE: --replicaof redis-eu 6379 }
  expose: [6379]
  depends_on: [redis-eu]
  healthcheck: { test: "redis-cli role | grep -qx 'master\\|connected'", interval: 1s, retries: 30 }

x-sentinel: &sentinel
  image: *image
  command:
    - sh
    - -c
    - |
      [ -f sentinel.conf ] || cat >sentinel.conf <<END
      sentinel resolve-hostnames yes
      sentinel monitor main redis-eu 6379 2
      sentinel down-after-milliseconds main 2000
      sentinel failover-timeout main 2000
      END
      exec redis-server ./sentinel.conf --sentinel --protected-mode no
  # Otherwise it may take ten seconds to discover the replicas, and cannot fail over until then.
  depends_on:
    redis-us: { condition: service_healthy }
    redis-ap: { condition: service_healthy }
  healthcheck: { test: "redis-cli -p 26379 sentinel ckquorum main | grep -q 'OK 3'", interval: 1s, retries: 30 }

services:
  # The label steppe.service makes the three the instances of one store.
  redis-eu:
    image: *image
    command: *redis
    expose: [6379]
    labels: { steppe.region: eu, steppe.service: redis }
  redis-us: { <<: *replica, labels: { steppe.region: us, steppe.service: redis } }
  redis-ap: { <<: *replica, labels: { steppe.region: ap, steppe.service: redis } }
  sentinel-eu: { <<: *sentinel, labels: { steppe.region: eu } }
  sentinel-us: { <<: *sentinel, labels: { steppe.region: us } }
  sentinel-ap: { <<: *sentinel, labels: { steppe.region: ap } }
