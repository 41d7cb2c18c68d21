// Makes the task directory the task's root, using only standard Linux tools.
//
// The task can change any file in that root, so nothing in it may run with the agent's privileges. The init process
// therefore runs in a read-only staging directory, the stage, which has only the host's programs. The task's root is
// mounted on top of the stage, and is entered only after switching to the task's user.
//
//   stage/host      the host's paths, and the task's environment; `/.host` in the task's root
//   stage/parts/N   a directory of the host without the agent's files, before it is mounted in `host`
//   stage/task      the task directory, with everything mounted in it
//   stage/own/NAME  the task's other directories, before they are mounted in its root
//   stage/mounts/N  volumes, likewise
//   stage/enter     a script that switches to the task's user and root, and runs its arguments
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { shellQuote } from "@steppe/model/text";
import { isInside } from "../../inside-dir.ts";
import type { Account } from "../../users.ts";
import type { TaskContext } from "../driver.ts";
import { pinOwnDirectory } from "../own-directories.ts";
import { isShellName } from "../shell.ts";
import { REPORT_FORK } from "../supervised-process.ts";
import { HostView } from "./host-view.ts";
import { HOST_PATHS, HOST_VIEW, hostLinkAt, prepareTaskRoot } from "./task-root.ts";

/** The environment of the steps that run as root. It contains none of the task's variables. */
export const PRIVILEGED_ENV = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" } as const;

export interface Identity {
  readonly account: Account;
  readonly capabilities: readonly string[];
  readonly workDir: string;
}

const DEVICES = ["null", "zero", "full", "random", "urandom", "tty"];
const DEVICE_LINKS = { ptmx: "pts/ptmx", fd: "/proc/self/fd", stdin: "fd/0", stdout: "fd/1", stderr: "fd/2" };
/** Entries of /proc through which a task that becomes uid 0 could reconfigure the host's kernel. */
const READ_ONLY_PROC = ["sys", "sysrq-trigger", "irq", "bus", "fs"];

/**
 * The init script, which starts as root in new namespaces. It runs the command as a child, because the kernel does not
 * deliver unhandled signals to PID 1, and signals must be able to kill the command. Arguments: the stage, the expected
 * inodes of the task's directories, a source in the stage and a destination for each mount, `--`, and the command.
 *
 * Another task may replace any path in the allocation with a symlink at any moment. So the fstab mounts only onto the
 * stage, and the mounted inodes are compared with those that the agent saw. Destinations in the task's root are mounted
 * after `pivot_root`, when the host is out of reach: each is opened, checked, and mounted by its descriptor. A missing
 * destination is created without the capabilities that following a symlink through /proc/PID/root would need.
 */
const INIT_SCRIPT = `set -eu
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
(${REPORT_FORK}; exec /bin/sh /enter "$@" 2>&3 3>&-)
exit $?`;

/**
 * Prepares the stage and the task directory. Returns the command prefix, which must run in new namespaces.
 * `privatePaths` appear empty, whatever their permissions.
 */
export function prepareRoot(context: TaskContext, identity: Identity, privatePaths: readonly string[]): string[] {
  const stage = new Stage(join(context.supervisorDir, `${context.taskName}.root`));
  const destinations = context.mounts.map(({ taskPath }) => join("/", taskPath));
  addHost(stage, identity.account, privatePaths);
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
  return ["/bin/sh", "-c", INIT_SCRIPT, "steppe-task", stage.at(""), inodes.join("\n"), ...stage.attachments, "--"];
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

  /** Creates a directory that the task's user can read, whatever the umask. On the host, only root can reach it. */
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

function addHost(stage: Stage, account: Account, privatePaths: readonly string[]): void {
  const mounted: string[] = [];
  for (const path of HOST_PATHS.filter((it) => existsSync(it))) {
    const target = hostLinkAt(path);
    if (target !== undefined) stage.link(`host${path}`, target);
    else {
      stage.folder(`host${path}`);
      stage.mount(path, `host${path}`, "bind,nodev,ro");
      mounted.push(path);
    }
    stage.link(path.slice(1), `/host${path}`);
  }
  const view = new HostView(mounted);
  const hidden = view.visible(privatePaths);
  const files = hidden.flatMap(({ path, isFolder }) => (isFolder ? [] : path));
  // Sorted, so that a directory is mounted before those below it.
  for (const [n, folder] of [...new Set(files.map(dirname))].sort().entries()) {
    addWithout(stage, view, `parts/${n}`, folder, files);
  }
  stage.file("blank");
  const unreadable = [...view.unreadable(account, "/etc")];
  const folders = hidden.filter(({ path, isFolder }) => isFolder && !unreadable.some((it) => isInside(it.path, path)));
  for (const { path, isFolder } of [...unreadable, ...folders]) {
    stage.mount(stage.at(isFolder ? "empty" : "blank"), `host${path}`, "bind");
  }
}

/**
 * Replaces the host's `folder` by one that has its entries, with `files` empty. A mount on each of those would not do:
 * the kernel drops it when the file is replaced, as by an editor or a renewal of a key.
 */
function addWithout(stage: Stage, view: HostView, part: string, folder: string, files: readonly string[]): void {
  stage.folder(part);
  stage.mount(stage.at(part), `host${folder}`, "bind,nodev,ro");
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const [path, copy] = [join(folder, entry.name), join(part, entry.name)];
    if (entry.isSymbolicLink()) stage.link(copy, readlinkSync(path));
    else if (entry.isDirectory()) stage.folder(copy);
    else stage.file(copy);
    const isShown = entry.isDirectory() ? !view.isMountPoint(path) : entry.isFile() && !files.includes(path);
    // With nofail, an entry may be deleted meanwhile.
    if (isShown) stage.mount(path, `host${path}`, "bind,nodev,ro,nofail");
  }
}

/**
 * `destinations` are the mount points of the task's volumes. Returns the inode of `task`, then those of the directories
 * in `own` in alphabetical order.
 */
function addTask(stage: Stage, context: TaskContext, destinations: readonly string[]): string[] {
  const mount = (source: string, path: string): string => {
    using dir = pinOwnDirectory(context, source);
    stage.folder(path);
    stage.mount(source, path, "bind,nodev,nosuid");
    const { dev, ino } = statSync(dir.handle, { bigint: true });
    return `${dev}:${ino}`;
  };
  const inodes = [mount(context.taskDir, "task")];
  // These directories become mount points, so that the task cannot replace them with symlinks.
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

/**
 * `/..` resolves to the task's root, which is mounted on top of the stage. The capabilities are ambient, because
 * switching users would otherwise clear them.
 */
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

/** Sets the task's variables after privileges are dropped. Any earlier, LD_PRELOAD would run a job's code as root. */
function environmentScript(env: Readonly<Record<string, string>>): string {
  const entries = Object.entries(env);
  const exports = entries.flatMap(([name, value]) => (isShellName(name) ? `export ${name}=${shellQuote(value)}` : []));
  const others = entries.flatMap(([name, value]) => (isShellName(name) ? [] : shellQuote(`${name}=${value}`)));
  const last = others.length === 0 ? 'exec "$@"' : `exec /usr/bin/env -- ${others.join(" ")} "$@"`;
  return ["unset OLDPWD", ...exports, last, ""].join("\n");
}
