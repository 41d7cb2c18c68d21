# Sets the key to STEPPE_VALUE if it holds STEPPE_EXPECTED. etcdctl exits with 0 either way, and uses 1 to 6 for errors.
txn() { printf 'value("owner") = "%s"\n\nput owner %s\n\n\n' "$STEPPE_EXPECTED" "$STEPPE_VALUE"; }
outcome=$(txn | etcdctl --endpoints "$STEPPE_ADDR" txn) || exit
case $outcome in SUCCESS*) exit 0 ;; FAILURE*) exit 10 ;; *) exit 1 ;; esac
