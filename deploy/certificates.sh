#!/bin/sh
# Makes the development authority and a certificate for each role of each region, under the
# folder given: FOLDER/<region>-<role>/{ca,cert,key}.pem. What is there already stays, so that it can run at
# every start; to renew certificates delete all but FOLDER/authority and run it again, then
# `docker compose kill -s HUP` (docs/operations.md, TLS, tells about replacing the authority).
# REGIONS and ROLES, separated by spaces, replace the default lists.
set -eu
out="$1"
owner="${2:-1000:1000}"

# Folders belong to the user who started the cluster, who can then remove them without root. Only the files in them
# belong to the containers' user. A folder with permissions of its own was prepared by an operator, and stays as it is.
make_folder() {
  mkdir -p "$1"
  [ "$(id -u)" != 0 ] || [ "$(stat -c %a "$1")" != 755 ] || chown "$(stat -c %u:%g "$2")" "$1"
}

# The engine creates the default folder as root, beside this script.
[ "${HOST_FOLDER:-}" != ./certificates ] || [ "$(stat -c %u "$out")" != 0 ] || make_folder "$out" "$0"
# An image of before TLS, for trying upgrades, could make none.
[ "${STEPPE_TLS:-on}" = on ] || exit 0
steppe="${STEPPE:-node /app/dist/steppe.js}"

make_folder "$out/authority" "$out"
cd "$out/authority"
[ -f steppe-agent-ca.pem ] || $steppe tls ca create

for region in ${REGIONS:-us eu ap}; do
  for role in ${ROLES:-server client worker nats cli}; do
    folder="$out/$region-$role"
    make_folder "$folder" "$out"
    [ -f "$folder/cert.pem" ] && continue
    names="-additional-dnsname=$region-$role"
    for n in 1 2 3; do names="$names -additional-dnsname=$region-$role-$n"; done
    $steppe tls cert create "-$role" -region "$region" $names -out "$region-$role"
    cp steppe-agent-ca.pem "$folder/ca.pem"
    mv "$region-$role.pem" "$folder/cert.pem"
    mv "$region-$role-key.pem" "$folder/key.pem"
    # Each container sees its own folder only, as a user that is not root.
    [ "$(id -u)" != 0 ] || chown "$owner" "$folder/ca.pem" "$folder/cert.pem" "$folder/key.pem"
  done
done
