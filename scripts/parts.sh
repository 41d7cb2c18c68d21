# Sourced by the release tests, which take hours. Each part has a log of its own and a line in "$results/parts", so that
# parts can run at the same time, and a run can be resumed. The caller sets $results to an existing directory.
commit=$(git describe --always --dirty)
background=()
touch "$results/parts"
sed -i '/^passed/!d' "$results/parts"

has_passed() { grep -qxF -- "$*" <(cut -f4 "$results/parts"); }

# part COMMAND [ARGUMENT…]
part() {
  has_passed "$@" && return
  local command="$*" started=$SECONDS verdict=passed
  local log="$results/${command//[^[:alnum:]]/-}.log"
  printf 'started\t\t\t\t%s\n' "$command"
  "$@" </dev/null >"$log" 2>&1 || verdict=FAILED
  printf '%s\t%5d s\t%s\t%s\n' $verdict $((SECONDS - started)) "$commit" "$command" | tee -a "$results/parts"
  [ $verdict = passed ] || printf '%s\nThe whole log is %s\n' "$(tail -n 40 "$log")" "$log"
}

# part_when_idle COMMAND [ARGUMENT…]
#
# Starts a part in the background. Some parts only wait for timers and others fill every processor, so no fixed number
# of them suits: the next one starts when the machine has time to spare.
part_when_idle() {
  has_passed "$@" && return
  while [ -n "$(jobs -r)" ] && ! is_idle; do :; done
  part "$@" &
  background+=($!)
}

# Fails if a part was killed before it recorded a verdict, which a bare `wait` would hide.
wait_for_parts() {
  local pid status=0
  for pid in "${background[@]}"; do wait "$pid" || status=1; done
  [ $status = 0 ] || echo "A part ended without a verdict. Run again with --resume." >&2
  return $status
}

# Whether a quarter of the next 6 s is idle, or goes to processes under `nice`.
is_idle() {
  { head -n 1 /proc/stat; sleep 6; head -n 1 /proc/stat; } |
    awk '{ spare = $3 + $5 - spare; all = $2 + $3 + $4 + $5 + $6 + $7 + $8 + $9 - all } END { exit spare < all / 4 }'
}

# Fails if a part has.
summarize() {
  echo
  cut -f1,3 "$results/parts" | sort | uniq -c | awk '{ print $1, $2, "on", $3 }'
  ! grep ^FAILED "$results/parts"
}
