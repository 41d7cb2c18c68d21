#!/bin/sh
# Runs steppe. STEPPE_LOCAL_CONFIG may hold agent configuration as JSON, which is read after all other files.
set -eu
# As in bin/steppe: a request to reload must not end the start.
case ${1:-} in agent | worker) trap '' HUP ;; esac
if [ -n "${STEPPE_LOCAL_CONFIG:-}" ]; then
  (umask 077 && printf '%s' "$STEPPE_LOCAL_CONFIG" >/tmp/local.json)
  set -- "$@" -config /tmp/local.json
fi
exec node /app/dist/steppe.js "$@"
