#!/bin/sh
# Runs steppe. STEPPE_LOCAL_CONFIG may hold agent configuration as JSON, which is read after all other files.
set -eu
if [ -n "${STEPPE_LOCAL_CONFIG:-}" ]; then
  (umask 077 && printf '%s' "$STEPPE_LOCAL_CONFIG" >/tmp/local.json)
  set -- "$@" -config /tmp/local.json
fi
exec node /app/dist/steppe.js "$@"
