# Sourced by the gate and the release tests: `step COMMAND…` runs a command, and the times of all are printed at the end.
step_times=()
step() {
  local started=$SECONDS status=0
  echo "==> $*"
  "$@" || status=$?
  step_times+=("$(printf '%5d s  exit %d  %s' $((SECONDS - started)) $status "$*")")
  return $status
}
trap 'printf "%s\n" "" "${step_times[@]}"; printf "%5d s  in all\n" $SECONDS' EXIT
