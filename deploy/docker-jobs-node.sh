#!/bin/sh
# The entry point of the node agents of containers.yaml: chooses the data directory.
set -eu
# Kept apart from the node's data without containers.yaml, which cannot reach these tasks.
data=/data/docker-jobs
# Earlier releases kept the first node of each region on the host. One cluster adopts it, and notes that in its volume.
earlier="/var/lib/steppe-demo/$(hostname | cut -d- -f1)"
if [ -e "$earlier/client/client-id" ]; then
  if [ ! -e "$data" ] && mkdir "$earlier/adopted" 2>/dev/null; then touch /data/adopted; fi
  if [ -e /data/adopted ]; then data=$earlier; fi
fi
exec /bin/sh /app/entrypoint.sh "$@" -data-dir "$data"
