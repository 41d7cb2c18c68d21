#!/bin/sh
# Writes this node's configuration and runs nats-server on it.
#
# REGION            the region that this node belongs to
# NODE              1, 2 or 3
# STEPPE_NATS_NODES number of NATS nodes in the region: 1 or 3
# STEPPE_TLS        off: no encryption and no authentication (only for testing upgrades from versions without TLS)
#
# Behind a proxy, as in `steppe cluster up -docker`, each as host:port:
# CLIENT_ADVERTISE  where clients reach this node
# ROUTE_ADVERTISE   where the other nodes reach it
# ROUTES            the route addresses of all nodes, separated by spaces
set -eu
umask 077
nodes="${STEPPE_NATS_NODES:-1}"
if [ "$NODE" -gt "$nodes" ]; then
  echo "node $NODE of $nodes: start the ha profile with --env-file deploy/ha.env" >&2
  exit 1
fi
name="$REGION-nats-$NODE"

# Sync each entry to disk before acknowledging it. With three nodes this needs nats-server 2.10.23 or later.
# Version 2.9 does not have the setting.
case "$(nats-server --version)" in
  *v2.[0-9].*) sync="" ;;
  *) sync="sync_interval: always" ;;
esac

# Close a dead route within seconds, and dial it again. By default NATS pings it only every 30 s, so writes would resume
# long after the network. Versions that are too old for three nodes may not have the settings.
case "$(nats-server --version)" in
  *v2.[0-9].* | *v2.10.[0-9] | *v2.10.1[0-9] | *v2.10.2[0-2]) pings="" ;;
  *) pings='ping_interval: "1s", ping_max: 5,' ;;
esac

# Only this region's servers and workers may connect, identified by the names in their certificates.
tls="" ; users="" ; route_tls="" ; scheme="nats"
if [ "${STEPPE_TLS:-on}" != off ]; then
  files="cert_file: /certs/cert.pem, key_file: /certs/key.pem, ca_file: /certs/ca.pem"
  tls="tls { $files, verify_and_map: true, timeout: 5 }"
  users="authorization { users: [ { user: \"server.$REGION.steppe\" }, { user: \"worker.$REGION.steppe\" } ] }"
  # A node of the cluster must present a certificate for one of the names in routes.
  route_tls="tls { $files, verify_cert_and_check_known_urls: true, timeout: 5 }"
fi

cluster=""
if [ "$nodes" -gt 1 ]; then
  routes=""
  direct=$(for n in $(seq 1 "$nodes"); do echo "$REGION-nats-$n:6222"; done)
  for route in ${ROUTES:-$direct}; do routes="$routes \"nats://$route\","; done
  advertise=""
  [ -z "${ROUTE_ADVERTISE:-}" ] || advertise="advertise: \"$ROUTE_ADVERTISE\","
  cluster="cluster { name: \"$REGION\", listen: \"0.0.0.0:6222\", $advertise $pings routes: [$routes], $route_tls }"
fi

# max_file_store is in effect no limit. Without it, NATS derives one from the space that is free at its start.
cat >/tmp/nats.conf <<CONF
server_name: "$name"
listen: "0.0.0.0:4222"
client_advertise: "${CLIENT_ADVERTISE:-$name:4222}"
http: "127.0.0.1:8222"
jetstream { store_dir: /data, max_memory_store: 64MB, max_file_store: 1024TB
$sync
}
$tls
$users
$cluster
CONF
exec nats-server -c /tmp/nats.conf
