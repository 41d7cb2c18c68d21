# Starts the task "redis" or "sentinel" of redis.nomad.hcl.
set -e
cd "$NOMAD_TASK_DIR"
command -v redis-server >/dev/null || { echo "redis-server is not on the PATH. Install Redis 7 or later." >&2; exit 127; }

redis() {
  echo "port $NOMAD_PORT_redis"
  echo "replica-announce-ip $NOMAD_IP_redis"
  echo "appendonly yes"
  # A replica fails reads until it has caught up, and notices a dead link in seconds instead of a minute.
  echo "replica-serve-stale-data no"
  echo "repl-diskless-sync-delay 0"
  echo "repl-ping-replica-period 1"
  echo "repl-timeout 3"
  [ "$NOMAD_REGION" = eu ] || sed -n 's/^eu/replicaof/p' servers
}

sentinel() {
  echo "port $NOMAD_PORT_sentinel"
  sed -n 's/^eu\(.*\)/sentinel monitor main\1 2/p' servers
  # Otherwise it may take ten seconds to discover them, and cannot fail over until then.
  sed -n '/^eu/!s/^[a-z]*/sentinel known-replica main/p' servers
  echo "sentinel announce-ip $NOMAD_IP_sentinel"
  echo "sentinel down-after-milliseconds main 2000"
  echo "sentinel failover-timeout main 2000"
}

# Both keep their state in this file, so it is written only once.
if [ ! -f redis.conf ]; then
  until [ "$(wc -l <servers)" -eq 3 ]; do sleep 0.1; done
  "$NOMAD_TASK_NAME" >new.conf
  mv new.conf redis.conf
fi
[ "$NOMAD_TASK_NAME" = redis ] || set -- --sentinel
exec redis-server ./redis.conf --protected-mode no "$@"
