#!/bin/sh
# Runs steppe. STEPPE_LOCAL_CONFIG may hold agent configuration as JSON, which is read after all other files.
# STEPPE_NODE_HOST, for a node agent on several networks, is a name of the address at which its tasks are advertised.
set -eu
# As in bin/steppe: a request to reload must not end the start.
case ${1:-} in agent | worker) trap '' HUP ;; esac
if [ -n "${STEPPE_LOCAL_CONFIG:-}" ]; then
  (umask 077 && printf '%s' "$STEPPE_LOCAL_CONFIG" >/tmp/local.json)
  set -- "$@" -config /tmp/local.json
fi
if [ -n "${STEPPE_NODE_HOST:-}" ]; then
  if address=$(node -e 'dns.promises.lookup(process.argv[1], 4).then((it) => console.log(it.address))' "$STEPPE_NODE_HOST" 2>/dev/null); then
    set -- "$@" -network-interface "$address"
  else
    # A node that is disconnected from that network still serves its region.
    echo "STEPPE_NODE_HOST $STEPPE_NODE_HOST does not resolve, so tasks are advertised on the default route's network." >&2
  fi
fi
exec node /app/dist/steppe.cjs "$@"
