# Starts the task of single.nomad.hcl.
set -e
# PostgreSQL refuses to run as root, and leaves shared memory behind when it crashes. In these namespaces it has another
# user ID and no capabilities, but still owns its files, and the memory ends with it.
unshare="unshare --map-user=nobody --ipc"
if [ $# = 0 ] && $unshare true 2>/dev/null; then exec $unshare sh "$0" unshared; fi
cd "$NOMAD_TASK_DIR"
# Debian keeps the server programs off the PATH.
command -v initdb >/dev/null || PATH=$(ls -dv /usr/lib/postgresql/*/bin 2>/dev/null | tail -n 1):$PATH
command -v initdb >/dev/null || { echo "initdb is not on the PATH. Install PostgreSQL 15 or later." >&2; exit 127; }

if [ ! -d data ]; then
  initdb -D new -U postgres --auth=trust --no-locale --no-sync
  echo "host all all samenet trust" >>new/pg_hba.conf
  echo "create table lists (key text primary key, list text[])" | postgres --single -D new postgres
  mv new data
fi
# Transactions that append in different orders deadlock, and would wait a second to find that out.
exec postgres -D data -h "$NOMAD_IP_db" -p "$NOMAD_PORT_db" -k "" \
  -c dynamic_shared_memory_type=mmap -c deadlock_timeout=50ms -c "$SETTING"
