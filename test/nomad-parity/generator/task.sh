# The program of every generated task: sh task.sh FOLDER FAILURES BEHAVIOUR EXIT_CODE [ARGUMENT…]
# It records what it was given, and logs when it starts and ends. plan.ts describes the behaviours.
folder=$1/$NOMAD_ALLOC_ID release=${1##*/} failures=$2 behaviour=$3 code=$4
shift 4
own=$folder/$NOMAD_TASK_NAME
log() { echo "$(date +%s%3N) $1" >>"$own.log"; }
# A child that is left behind would hold up the task's end until its kill timeout.
finish() { [ -z "$!" ] || kill "$!"; log "exit $1"; exit "$1"; }
await_cue() { until [ -e "$folder/cue" ]; do sleep 0.2; done; }
# The pause only makes a wrong order visible. A right order does not depend on it.
on_signal() {
  # An agent that has restarted sends the signal again.
  trap ': >"$own.again"' INT TERM
  log "signal $1"
  while sleep 0.3; [ -e "$folder/hold" ]; do :; done
  finish 0
}

runs=0
if [ -e "$own.runs" ]; then read -r runs <"$own.runs"; else
  mkdir -p "$folder"
  printf '%s\0' "$@" >"$own.args"
  # The shell itself drops variables with a dash or a dot in their names.
  cat /proc/$$/environ >"$own.env"
  [ ! -e local/rendered ] || cp local/rendered "$own.rendered"
  [ ! -e local/payload ] || cp local/payload "$own.payload"
  # The names of the releases that have run on this ephemeral disk.
  : >"$NOMAD_ALLOC_DIR/data/$release"
  ls "$NOMAD_ALLOC_DIR/data" >"$own.disk"
fi
echo $((runs + 1)) >"$own.runs"

trap 'on_signal INT' INT
trap 'on_signal TERM' TERM
log start
[ "$runs" -ge "$failures" ] || finish 1
case $behaviour in
  stay) sleep 3600 & wait ;;
  cued) await_cue ;;
  outlast) await_cue; sleep 0.6 ;;
esac
finish "$code"
