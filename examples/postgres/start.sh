# Starts the task of postgres.nomad.hcl.
set -e
# PostgreSQL refuses to run as root, and leaves shared memory behind when it crashes. In these namespaces it has another
# user ID and no capabilities, but still owns its files, and the memory ends with it.
unshare="unshare --map-user=nobody --ipc"
if [ $# = 0 ] && $unshare true 2>/dev/null; then exec $unshare sh "$0" unshared; fi
cd "$NOMAD_TASK_DIR"
# Debian keeps the server programs off the PATH.
command -v initdb >/dev/null || PATH=$(ls -dv /usr/lib/postgresql/*/bin 2>/dev/null | tail -n 1):$PATH
command -v initdb >/dev/null || { echo "initdb is not on the PATH. Install PostgreSQL 15 or later." >&2; exit 127; }

peer() { sed -n "/^$NOMAD_REGION /!s|.* |postgres://postgres@|p" servers | grep .; }

follow_peer() {
  rm -rf data new
  until url=$(peer) && pg_basebackup -d "$url" -D new --checkpoint=fast --write-recovery-conf --no-sync; do sleep 0.2; done
  mv new data
}

if [ "$NOMAD_REGION" = us ]; then
  [ -d data ] || follow_peer
  # Once promoted, it is alone, and has no standby to wait for.
  STANDBY_NAMES=
elif [ ! -d data ]; then
  initdb -D new -U postgres --auth=trust --no-locale --wal-segsize=1 --no-sync
  printf 'host %s all samenet trust\n' all replication >>new/pg_hba.conf
  echo "create table orders (id text)" | postgres --single -D new postgres
  mv new data
elif url=$(peer) && [ "$(PGCONNECT_TIMEOUT=5 psql -XAtc "select pg_is_in_recovery()" "$url")" = f ]; then
  # us was promoted. An old primary must give up its own history to become a standby.
  follow_peer
fi
exec postgres -D data -h "$NOMAD_IP_db" -p "$NOMAD_PORT_db" -k "" \
  -c dynamic_shared_memory_type=mmap -c synchronous_standby_names="$STANDBY_NAMES"
