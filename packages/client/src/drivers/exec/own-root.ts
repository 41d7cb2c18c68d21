// The script that gives a task a root of its own and runs its command there. It starts as root in fresh mount, pid and
// ipc namespaces, with tools that every Linux has. It stays as the first process: the kernel spares that from signals
// that it does not handle, and a command is to end by them.
//
// Arguments: the folder for the root; the user; how many paths of the host are to be seen, and these; how many mounts, and
// each as where from, where to, and ro or rw; then the working directory, the capabilities and the command.

/** What of the host a task sees, read-only, as Nomad has it. */
export const HOST_PATHS = [
  "/bin",
  "/etc",
  "/lib",
  "/lib32",
  "/lib64",
  "/run/resolvconf",
  "/run/systemd/resolve",
  "/sbin",
  "/usr",
] as const;

/** In the task's root. */
export const ENVIRONMENT = "/.environment";

/** Of root's part of the work; nothing of the task's. */
export const CLEAN = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" } as const;

export const OWN_ROOT_SCRIPT = `set -eu
root=$1; user=$2; shift 2
mount --make-rprivate /
mkdir -p "$root"
mount -t tmpfs -o mode=755,size=1m task "$root"
paths=$1; shift
while [ "$paths" -gt 0 ]; do
  paths=$((paths - 1)); path=$1; shift
  if [ -L "$path" ]; then mkdir -p "$root$(dirname "$path")"; cp -P "$path" "$root$path"; continue; fi
  [ -d "$path" ] || continue
  mkdir -p "$root$path"
  mount --bind "$path" "$root$path"
  mount -o remount,bind,ro "$root$path"
done
mounts=$1; shift
while [ "$mounts" -gt 0 ]; do
  mounts=$((mounts - 1)); from=$1; to=$2; mode=$3; shift 3
  if [ -d "$from" ]; then mkdir -p "$root$to"; else mkdir -p "$root$(dirname "$to")"; fi
  [ -e "$root$to" ] || [ -L "$root$to" ] || : >"$root$to"
  mount --bind "$from" "$root$to"
  mount -o "remount,bind,nodev,nosuid,$mode" "$root$to"
done
mkdir -p "$root/proc" "$root/dev/pts" "$root/dev/shm" "$root/.host"
mount -t proc proc "$root/proc"
for device in null zero full random urandom tty; do
  : >"$root/dev/$device"; mount --bind "/dev/$device" "$root/dev/$device"
done
mount -t devpts -o newinstance,ptmxmode=0666,mode=0620 devpts "$root/dev/pts"
mount -t tmpfs -o mode=1777,size=64m shm "$root/dev/shm"
ln -s pts/ptmx "$root/dev/ptmx"; ln -s /proc/self/fd "$root/dev/fd"
ln -s /proc/self/fd/0 "$root/dev/stdin"; ln -s /proc/self/fd/1 "$root/dev/stdout"; ln -s /proc/self/fd/2 "$root/dev/stderr"
cd "$root"
pivot_root . .host
umount -l /.host; rmdir /.host
mount -o remount,ro /
work=$1; caps=$2; shift 2
cd "$work"
group=$(id -g "$user")
trap : HUP INT QUIT TERM USR1 USR2 ALRM
set +e
# Keeps this shell's own remarks ("Killed") out of the task's stderr.
exec 3>&2 2>/dev/null
(exec setpriv --reuid="$user" --regid="$group" --init-groups --inh-caps="$caps" --bounding-set="$caps" -- /bin/sh ${ENVIRONMENT} "$@" 2>&3 3>&-)
exit $?`;

/** A command beside the task's, as the same user. Arguments: the user, then the command. */
export const AS_USER_SCRIPT = `u=$1; shift
exec setpriv --reuid="$u" --regid="$(id -g "$u")" --init-groups --bounding-set=-all -- /bin/sh ${ENVIRONMENT} "$@"`;

/**
 * What comes before a command: it sets the task's variables and becomes the command. Only there, as some variables
 * (LD_PRELOAD) would have root run a job's code.
 */
export function environmentScript(env: Readonly<Record<string, string>>): string {
  const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`;
  const isName = (name: string) => /^[A-Za-z_]\w*$/.test(name);
  const entries = Object.entries(env);
  const exports = entries.filter(([name]) => isName(name)).map(([name, value]) => `export ${name}=${quoted(value)}`);
  // A shell takes no other names, programs do.
  const others = entries.filter(([name]) => !isName(name)).map(([name, value]) => quoted(`${name}=${value}`));
  const last = others.length === 0 ? 'exec "$@"' : `exec /usr/bin/env ${others.join(" ")} "$@"`;
  return [...exports, last, ""].join("\n");
}
