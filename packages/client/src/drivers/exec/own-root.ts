// Gives a task its own directory as its root, with tools that every Linux has.
//
// The task can change any file of that root, so nothing in it may run with the agent's rights. The first process
// therefore lives in a read-only stage that has only the host's programs. The task's root is mounted on top of the stage,
// and entered only after the change of user.
//
//   stage/host      the host's paths, and the task's environment; `/.host` in the task's root
//   stage/task      the task's directory, with everything mounted in it
//   stage/mounts/N  volumes, until they are attached
//   stage/enter     becomes the task's user in its root, and runs its arguments
import { chmodSync, existsSync, mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Account } from "../../users.ts";
import type { TaskContext } from "../driver.ts";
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
 * handle, and a command is to end by them. Arguments: the stage, each volume's destination, `--`, and the command.
 *
 * A task may swap a destination for a link at any moment, so each is opened, checked, and mounted by its descriptor.
 */
const FIRST_PROCESS = `set -eu
mount --all --no-mtab --fstab "$1/fstab"
cd "$1"; shift
pivot_root . old; umount --no-mtab -l /old
n=0
while [ "$1" != -- ]; do
  if [ -d /mounts/$n ]; then mkdir -p "/task$1"; else mkdir -p "/task\${1%/*}"; [ -e "/task$1" ] || : >"/task$1"; fi
  exec 7<"/task$1"
  case $(readlink /proc/self/fd/7) in /task/*) ;; *) echo "cannot mount $1: a symbolic link points outside the task directory" >&2; exit 1 ;; esac
  mount --no-mtab --no-canonicalize --bind /mounts/$n /proc/self/fd/7
  n=$((n + 1)); shift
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
  addTask(stage, context, prepareTaskRoot(context.taskDir, destinations));
  addKernel(stage);
  for (const [n, { hostPath, readOnly }] of context.mounts.entries()) {
    if (statSync(hostPath).isDirectory()) stage.folder(`mounts/${n}`);
    else stage.file(`mounts/${n}`);
    stage.mount(hostPath, `mounts/${n}`, `bind,nodev,nosuid,${readOnly ? "ro" : "rw"}`);
  }
  stage.file("host/environment", environmentScript({ ...identity.account.env, ...context.env }));
  stage.file("enter", enterScript(identity));
  stage.file("fstab", stage.fstab);
  return ["/bin/sh", "-c", FIRST_PROCESS, "steppe-task", stage.at(""), ...destinations, "--"];
}

class Stage {
  fstab = "";
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
    rmSync(root, { recursive: true, force: true });
    for (const name of ["old", "task", "empty"]) this.folder(name);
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

/** `wholePaths`: those of the host's that the task sees as they are. */
function addTask(stage: Stage, { taskDir, sharedDir }: TaskContext, wholePaths: readonly string[]): void {
  const writable = "bind,nodev,nosuid";
  stage.mount(taskDir, "task", writable);
  stage.mount(sharedDir, "task/alloc", writable);
  // As mount points they cannot be replaced with links.
  for (const name of ["local", "secrets", "tmp"]) stage.mount(join(taskDir, name), `task/${name}`, writable);
  stage.mount(stage.at("empty"), "task/private", "bind");
  stage.mount(stage.at("host"), `task${HOST_VIEW}`, "rbind");
  for (const path of wholePaths) stage.mount(stage.at(`host${path}`), `task${path}`, "rbind");
}

function addKernel(stage: Stage): void {
  const inert = "nodev,nosuid,noexec";
  stage.mount("proc", "task/proc", inert, "proc");
  for (const name of READ_ONLY_PROC.filter((it) => existsSync(`/proc/${it}`))) {
    stage.mount(stage.at(`task/proc/${name}`), `task/proc/${name}`, `bind,ro,${inert}`);
  }
  stage.mount("sysfs", "task/sys", `ro,${inert}`, "sysfs");
  if (existsSync("/sys/firmware")) stage.mount(stage.at("empty"), "task/sys/firmware", "bind");
  for (const name of ["pts", "shm"]) stage.folder(`devices/${name}`);
  for (const [name, target] of Object.entries(DEVICE_LINKS)) stage.link(`devices/${name}`, target);
  stage.mount(stage.at("devices"), "task/dev", "bind");
  for (const name of DEVICES) {
    stage.file(`devices/${name}`);
    stage.mount(`/dev/${name}`, `task/dev/${name}`, "bind");
  }
  stage.mount("devpts", "task/dev/pts", "newinstance,ptmxmode=0666,mode=0620,nosuid,noexec", "devpts");
  stage.mount("shm", "task/dev/shm", "mode=1777,size=64m,nodev,nosuid", "tmpfs");
  for (const name of ["dev", "proc"]) stage.link(name, `task/${name}`);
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
