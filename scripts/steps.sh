# Sourced by the gate. The times of all steps are printed at the end.
steps=$(mktemp -d)
touch "$steps/times"
trap 'echo; cat "$steps/times"; printf "%5d s  in all\n" $SECONDS; rm -r "$steps"' EXIT

# step COMMAND [ARGUMENT…]
step() {
  local started=$SECONDS status=0
  echo "==> $*"
  "$@" || status=$?
  printf '%5d s  exit %d  %s\n' $((SECONDS - started)) $status "$*" >>"$steps/times"
  return $status
}

# together 'COMMAND' …
#
# Runs steps at the same time, and prints their output one after another. Fails if any of them fails.
together() {
  local commands=("$@") pids=() started=$SECONDS status=0 n
  printf 'starting: %s\n' "$@"
  for n in "${!commands[@]}"; do
    step ${commands[n]} >"$steps/$n.log" 2>&1 &
    pids[n]=$!
  done
  for n in "${!commands[@]}"; do
    wait "${pids[n]}" || status=1
    cat "$steps/$n.log"
  done
  printf '%5d s  for these %d together\n' $((SECONDS - started)) $# >>"$steps/times"
  return $status
}
