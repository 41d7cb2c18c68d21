// Gives a task its own directory as its root, with tools that every Linux has.
//
// The task can change any file of that root, so nothing in it may run with the agent's rights. The first process
// therefore lives in a read-only stage that has only the host's programs. The task's root is mounted on top of the stage,
// and entered only after the change of user.
//
//   stage/host      the host's paths, and the task's environment; `/.host` in the task's root
//   stage/task      the task's directory, with everything mounted in it
//   stage/own/NAME  its other directories, until they are attached
//   stage/mounts/N  volumes, likewise
//   stage/enter     becomes the task's user in its root, and runs its arguments
import { chmodSync, existsSync, mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Account } from "../../users.ts";
import type { TaskContext } from "../driver.ts";
import { pinOwnDirectory } from "../own-directories.ts";
import { isShellName, shellQuote } from "../shell.ts";
import { HOST_PATHS, HOST_VIEW, hiddenFrom, hostLinkAt, prepareTaskRoot } from "./task-root.ts";

/** Of root's part of the work; nothing of the task's. */
export const CLEAN = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" } as const;

export interface Identity {
  readonly account: Account;
  readonly capabilities: readonly string[];
  readonly workDir: string;
}

const DEVICES = ["null", "zero", "full", "random", "urandom", "tty"];
const DEVICE_LINKS = { ptmx: "pts/ptmx", fd: "/proc/self/fd", stdin: "fd/0", stdout: "fd/1", stderr: "fd/2" };
/** A task that may become uid 0 could change the host's kernel through these. */
const READ_ONLY_PROC = ["sys", "sysrq-trigger", "irq", "bus", "fs"];

/**
 * Starts as root in fresh namespaces. It stays as the first process: the kernel spares that from signals that it does not
 * handle, and a command is to end by them. Arguments: the stage, the inodes that its own directories must have, a source in
 * the stage and a destination for each mount, `--`, and the command.
 *
 * Another task may swap any path in the allocation for a link at any moment. So the table mounts only onto the stage, and
 * what it mounted is compared with what the agent saw. Destinations in the task's root come when the host is out of
 * reach: each is opened, checked, and mounted by its descriptor. A missing one is created without the capabilities
 * that a link through /proc/PID/root would need.
 */
const FIRST_PROCESS = `set -eu
fail() { echo "$1" >&2; exit 1; }
mount --all --no-mtab --fstab "$1/fstab"
cd "$1"
[ "$(stat -c %d:%i task own/*)" = "$2" ] || fail "a directory of the task was replaced while the task started"
shift 2
pivot_root . old; umount --no-mtab -l /old
while [ "$1" != -- ]; do
  [ -e "/task$2" ] || setpriv --inh-caps=-all --bounding-set=-all,+dac_override -- sh -ec \\
    'if [ -d "$0" ]; then mkdir -p "$1"; else mkdir -p "\${1%/*}"; : >>"$1"; fi' "$1" "/task$2"
  exec 7<"/task$2"
  case $(readlink /proc/self/fd/7) in /task/*) ;; *) fail "cannot mount $2: a symbolic link points outside the task directory" ;; esac
  mount --no-mtab --no-canonicalize --rbind "$1" /proc/self/fd/7
  shift 2
done
shift
mount --no-mtab --rbind /task /
trap : HUP INT QUIT TERM USR1 USR2 ALRM
set +e
# Keeps this shell's own remarks ("Killed") out of the task's stderr.
exec 3>&2 2>/dev/null 7<&-
(exec /bin/sh /enter "$@" 2>&3 3>&-)
exit $?`;

/**
 * Runs a command beside the task's, from the root of its first process. Arguments: the user, then the command. A task
 * that an earlier release started has no stage.
 */
export const ENTER = `u=$1; shift
[ -e /enter ] && exec /bin/sh /enter "$@"
exec setpriv --reuid="$u" --regid="$(id -g "$u")" --init-groups --bounding-set=-all -- /bin/sh /.environment "$@"`;

/** Prepares the stage and the task's directory. Returns what comes before the command, in fresh namespaces. */
export function prepareRoot(context: TaskContext, identity: Identity): string[] {
  const stage = new Stage(join(context.supervisorDir, `${context.taskName}.root`));
  const destinations = context.mounts.map(({ taskPath }) => join("/", taskPath));
  addHost(stage, identity.account);
  const inodes = addTask(stage, context, destinations);
  addKernel(stage);
  for (const [n, { hostPath, readOnly }] of context.mounts.entries()) {
    if (statSync(hostPath).isDirectory()) stage.folder(`mounts/${n}`);
    else stage.file(`mounts/${n}`);
    stage.mount(hostPath, `mounts/${n}`, `bind,nodev,nosuid,${readOnly ? "ro" : "rw"}`);
    stage.attach(`mounts/${n}`, destinations[n] as string);
  }
  stage.file("host/environment", environmentScript({ ...identity.account.env, ...context.env }));
  stage.file("enter", enterScript(identity));
  stage.file("fstab", stage.fstab);
  return ["/bin/sh", "-c", FIRST_PROCESS, "steppe-task", stage.at(""), inodes.join("\n"), ...stage.attachments, "--"];
}

class Stage {
  fstab = "";
  readonly attachments: string[] = [];
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
    rmSync(root, { recursive: true, force: true });
    for (const name of ["old", "empty"]) this.folder(name);
    this.mount(root, "", "bind,nodev,ro");
  }

  at(path: string): string {
    return join(this.#root, path);
  }

  /** Readable by the task's user, whatever the umask. On the host only root comes as far. */
  folder(path: string): void {
    if (path !== ".") this.folder(dirname(path));
    mkdirSync(this.at(path), { recursive: true });
    chmodSync(this.at(path), 0o755);
  }

  file(path: string, text = ""): void {
    this.folder(dirname(path));
    writeFileSync(this.at(path), text);
    chmodSync(this.at(path), 0o444);
  }

  link(path: string, target: string): void {
    this.folder(dirname(path));
    symlinkSync(target, this.at(path));
  }

  mount(source: string, path: string, options: string, type = "none"): void {
    const escaped = (text: string) =>
      text.replace(/[ \t\r\n\\]/g, (it) => `\\${it.charCodeAt(0).toString(8).padStart(3, "0")}`);
    this.fstab += `${escaped(source)} ${escaped(this.at(path))} ${type} ${options}\n`;
  }

  /** Mounts a path of the stage, with all mounts below it, in the task's root. */
  attach(path: string, destination: string): void {
    this.attachments.push(`/${path}`, destination);
  }
}

function addHost(stage: Stage, account: Account): void {
  for (const path of HOST_PATHS.filter((it) => existsSync(it))) {
    const target = hostLinkAt(path);
    if (target !== undefined) stage.link(`host${path}`, target);
    else {
      stage.folder(`host${path}`);
      stage.mount(path, `host${path}`, "bind,nodev,ro");
    }
    stage.link(path.slice(1), `/host${path}`);
  }
  stage.file("blank");
  for (const { path, isFolder } of hiddenFrom(account, "/etc")) {
    stage.mount(stage.at(isFolder ? "empty" : "blank"), `host${path}`, "bind");
  }
}

/** `destinations`: of its volumes. Returns the inodes of `task` and of each directory in `own`, in alphabetical order. */
function addTask(stage: Stage, context: TaskContext, destinations: readonly string[]): string[] {
  const mount = (source: string, path: string): string => {
    using dir = pinOwnDirectory(context, source);
    stage.folder(path);
    stage.mount(source, path, "bind,nodev,nosuid");
    const { dev, ino } = statSync(dir.handle, { bigint: true });
    return `${dev}:${ino}`;
  };
  const inodes = [mount(context.taskDir, "task")];
  // As mount points, the task cannot replace them with links.
  for (const name of ["alloc", "local", "secrets", "tmp"]) {
    inodes.push(mount(name === "alloc" ? context.sharedDir : join(context.taskDir, name), `own/${name}`));
    stage.attach(`own/${name}`, `/${name}`);
  }
  stage.attach("empty", "/private");
  stage.attach("host", HOST_VIEW);
  using taskDir = pinOwnDirectory(context, context.taskDir);
  for (const path of prepareTaskRoot(taskDir, destinations)) stage.attach(`host${path}`, path);
  return inodes;
}

function addKernel(stage: Stage): void {
  const inert = "nodev,nosuid,noexec";
  for (const name of ["proc", "sys", "dev"]) {
    stage.folder(name);
    stage.attach(name, `/${name}`);
  }
  stage.mount("proc", "proc", inert, "proc");
  for (const name of READ_ONLY_PROC.filter((it) => existsSync(`/proc/${it}`))) {
    stage.mount(stage.at(`proc/${name}`), `proc/${name}`, `bind,ro,${inert}`);
  }
  stage.mount("sysfs", "sys", `ro,${inert}`, "sysfs");
  if (existsSync("/sys/firmware")) stage.mount(stage.at("empty"), "sys/firmware", "bind");
  for (const name of ["pts", "shm"]) stage.folder(`dev/${name}`);
  for (const [name, target] of Object.entries(DEVICE_LINKS)) stage.link(`dev/${name}`, target);
  for (const name of DEVICES) {
    stage.file(`dev/${name}`);
    stage.mount(`/dev/${name}`, `dev/${name}`, "bind");
  }
  stage.mount("devpts", "dev/pts", "newinstance,ptmxmode=0666,mode=0620,nosuid,noexec", "devpts");
  stage.mount("shm", "dev/shm", "mode=1777,size=64m,nodev,nosuid", "tmpfs");
}

/** `/..` is the mount on top of the stage. The capabilities are ambient, or the change of user would clear them. */
function enterScript({ account: { uid, gid }, capabilities, workDir }: Identity): string {
  const having = (names: readonly string[]) => {
    const set = ["-all", ...names.map((it) => `+${it}`)].join();
    return `--inh-caps=${set} --ambient-caps=${set} --bounding-set=${set}`;
  };
  const mayEnter = capabilities.includes("sys_chroot");
  const first = having(mayEnter ? capabilities : [...capabilities, "sys_chroot", "setpcap"]);
  const then = mayEnter ? "" : `setpriv ${having(capabilities)} --`;
  return `exec setpriv --reuid=${uid} --regid=${gid} --init-groups ${first} -- \\
unshare --root=/.. --wd=${shellQuote(workDir)} -- ${then} /bin/sh ${HOST_VIEW}/environment "$@"\n`;
}

/** Sets the task's variables only now: some of them (LD_PRELOAD) would have root run a job's code. */
function environmentScript(env: Readonly<Record<string, string>>): string {
  const entries = Object.entries(env);
  const exports = entries.flatMap(([name, value]) => (isShellName(name) ? `export ${name}=${shellQuote(value)}` : []));
  const others = entries.flatMap(([name, value]) => (isShellName(name) ? [] : shellQuote(`${name}=${value}`)));
  const last = others.length === 0 ? 'exec "$@"' : `exec /usr/bin/env -- ${others.join(" ")} "$@"`;
  return ["unset OLDPWD", ...exports, last, ""].join("\n");
}
