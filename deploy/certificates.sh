#!/bin/sh
# Usage: certificates.sh DIR [UID:GID]
#
# Creates a development CA, and a certificate for each role in each region: DIR/<region>-<role>/{ca,cert,key}.pem.
# Existing files are kept, so it is safe to run at every start. To renew the certificates, delete everything except
# DIR/authority, run the script again, and then run `docker compose kill -s HUP`. To replace the CA, see docs/operating/tls.md.
# REGIONS and ROLES, separated by spaces, replace the default lists.
set -eu
out="$1"
owner="${2:-1000:1000}"

# Directories belong to the user who started the cluster, who can then remove them without root. Only the files in them
# belong to the containers' user. A directory with custom permissions was prepared by an operator and is not changed.
make_folder() {
  mkdir -p "$1"
  [ "$(id -u)" != 0 ] || [ "$(stat -c %a "$1")" != 755 ] || chown "$(stat -c %u:%g "$2")" "$1"
}

# Docker creates the default directory as root, next to this script.
[ "${HOST_FOLDER:-}" != ./certificates ] || [ "$(stat -c %u "$out")" != 0 ] || make_folder "$out" "$0"
# Upgrade tests use images without TLS support, which cannot create certificates.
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
    # Each container sees only its own directory, as a non-root user.
    [ "$(id -u)" != 0 ] || chown "$owner" "$folder/ca.pem" "$folder/cert.pem" "$folder/key.pem"
  done
done
