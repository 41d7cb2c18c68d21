#!/usr/bin/env bash
# Usage: scripts/isolated.sh test/support/loopback-only.sh COMMAND [ARGUMENT…]
#
# Runs a command on what looks like a networked machine, with the interface out0 at 10.99.0.2 and a default route that
# leads nowhere. Fails if the command listens on, or sends to, any address but loopback. Packets are counted exactly.
# Sockets are sampled, so one that lives only for a moment can be missed.
set -euo pipefail
if [ "$(ip -o link show up | wc -l)" != 1 ]; then
  echo "loopback-only: run this under scripts/isolated.sh" >&2
  exit 1
fi
# The kernel would otherwise announce itself over IPv6.
echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6
ip link add out0 type veth peer name nowhere0
ip address add 10.99.0.2/24 dev out0
ip link set nowhere0 up
ip link set out0 up
ip route add default via 10.99.0.1
iptables -A OUTPUT ! -d 127.0.0.0/8 -j ACCEPT

sockets=$(mktemp /run/sockets-XXXXXX)
python3 "$(dirname "$0")/sockets-beyond-loopback.py" >>"$sockets" &
sampler=$!
code=0
"$@" || code=$?
# This fails if the sampler has.
kill $sampler

packets=$(iptables -nvxL OUTPUT 1 | awk '{ print $1 }')
if [ "$packets" != 0 ]; then
  echo "loopback-only: $packets packets were sent beyond loopback" >&2
  code=1
fi
if [ -s "$sockets" ]; then
  awk '{ print "loopback-only: listened on " $5 " (" $1 ") " $7 }' "$sockets" | sort -u >&2
  code=1
fi
exit $code
