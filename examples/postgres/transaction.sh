# Runs the steps in $STEPPE_STEPS as one transaction at the isolation level $1, and prints a line for each read.
# Exits with 9 if PostgreSQL has aborted the transaction. After any other error, it may have committed.
sql=$(
  echo "begin isolation level $1;"
  echo "$STEPPE_STEPS" | while read -r action key value; do
    case $action in
      read) echo "select (select list from lists where key = '$key');" ;;
      append) echo "insert into lists values ('$key', '{$value}') on conflict (key) do update set list = lists.list || excluded.list;" ;;
    esac
    # Without a pause, transactions would seldom overlap.
    [ $((steps += 1)) -gt 4 ] || echo "do 'begin perform pg_sleep(0.02); end';"
  done
  echo "commit;"
)
{ error=$(echo "$sql" | psql -XqAt -v ON_ERROR_STOP=1 "postgres://postgres@$STEPPE_ADDR" 2>&1 >&3) && exit; } 3>&1
echo "$error" >&2
case $error in *"could not serialize"* | *"deadlock detected"*) exit 9 ;; esac
exit 1
