// Runs a host command in its own root directory, namespaces and cgroups. The agent must run as root.
import { chmodSync, chownSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { quote } from "@steppe/model";
import type { CompiledConfig } from "../../config.ts";
import { makeExecutableInside } from "../../inside-dir.ts";
import { accountOf } from "../../users.ts";
import { capabilitiesOf } from "../capabilities.ts";
import { inCgroups, taskCgroups, withCgroups } from "../cgroups.ts";
import { DENIED_USERS, userCheck } from "../denied-users.ts";
import {
  type Driver,
  DriverError,
  type DriverFingerprint,
  type ExecProcess,
  type Filesystem,
  type HandleState,
  type TaskContext,
  type TaskHandle,
} from "../driver.ts";
import { execProcess } from "../exec-process.ts";
import { resolverMounts } from "../name-files.ts";
import { pinOwnDirectory, prepareOwnDirectories } from "../own-directories.ts";
import { descendant } from "../process-table.ts";
import { type Options, readOptions } from "../read-options.ts";
import { type ProcessContext, recoverProcess, startProcess } from "../supervised-process.ts";
import { PRIVILEGED_ENV, prepareRoot } from "./own-root.ts";

export const ISOLATED_PLUGIN = {
  ...DENIED_USERS,
  no_pivot_root: "bool",
  default_pid_mode: "string",
  default_ipc_mode: "string",
  allow_caps: "strings",
} as const;

/** The task options that `exec` and `java` share. */
export const ISOLATED_TASK = {
  args: "strings",
  work_dir: "string",
  pid_mode: "string",
  ipc_mode: "string",
  cap_add: "strings",
  cap_drop: "strings",
} as const;

const TASK_OPTIONS = { ...ISOLATED_TASK, command: "string" } as const;

const DEFAULT_USER = "nobody";
/** The process tree is: supervising shell -> unshare -> init shell -> command. */
const COMMAND_DEPTH = 3;

export interface ExecDeps extends ProcessContext {
  readonly config: Pick<CompiledConfig, "privatePaths">;
}

export class ExecDriver implements Driver {
  readonly name: string = "exec";
  readonly filesystem: Filesystem = "chroot";
  readonly #deps: ExecDeps;
  readonly #plugin: Options<typeof ISOLATED_PLUGIN>;
  readonly #checkUser: ReturnType<typeof userCheck>;
  /** The PID of each running task's supervising shell, by task directory. */
  readonly #supervisors = new Map<string, number>();

  constructor(deps: ExecDeps, plugin: Options<typeof ISOLATED_PLUGIN> = {}) {
    this.#deps = deps;
    this.#plugin = plugin;
    this.#checkUser = userCheck(plugin);
    for (const name of ["default_pid_mode", "default_ipc_mode"] as const) isPrivate(name, plugin[name]);
  }

  async start(context: TaskContext): Promise<TaskHandle> {
    const { command = "", ...options } = readOptions(context.config, TASK_OPTIONS, "config");
    if (command === "") throw new DriverError(`missing command for ${this.name} driver`, false);
    const found = ownCommand(command, context, options.work_dir ?? "/") ?? command;
    return this.startIsolated(context, [found, ...(options.args ?? [])], options);
  }

  async startIsolated(
    context: TaskContext,
    command: readonly string[],
    options: Options<typeof ISOLATED_TASK>,
  ): Promise<TaskHandle> {
    const account = accountOf(context.user || DEFAULT_USER);
    if (account.uid === 0) throw new DriverError(`user "root" is not allowed for ${this.name}`, false);
    this.#checkUser(account);
    const capabilities = capabilitiesOf(options.cap_add, options.cap_drop, this.#plugin.allow_caps);
    const namespaces = (["pid", "ipc"] as const).flatMap((kind) =>
      isPrivate(`${kind}_mode`, options[`${kind}_mode`] || this.#plugin[`default_${kind}_mode`]) ? `--${kind}` : [],
    );
    prepareOwnDirectories(context);
    using taskDir = pinOwnDirectory(context, context.taskDir);
    chownSync(taskDir.handle, account.uid, account.gid);
    // The task may switch users, so its root should be world-readable. That is safe only if the allocation directory
    // already keeps the host's other users out.
    if ((statSync(dirname(context.taskDir)).mode & 0o001) === 0) chmodSync(taskDir.handle, 0o755);
    const groups = taskCgroups(context);
    const mounts = [...resolverMounts(context), ...context.mounts];
    const identity = { account, capabilities, workDir: options.work_dir ?? "/" };
    const line = inCgroups(groups, [
      // Close descriptor 9 (see group-record.ts), so that the task inherits no open host file.
      ...["/bin/sh", "-c", 'exec "$@" 9>&-', "sh"],
      ...["/usr/bin/unshare", "--mount", "--propagation=slave", ...namespaces, "--fork", "--kill-child=KILL"],
      ...prepareRoot({ ...context, mounts }, identity, this.#deps.config.privatePaths),
      ...command,
    ]);
    const placed = { depth: COMMAND_DEPTH, cgroupProcs: groups.procsFile };
    const handle = await startProcess(this.#deps, { ...context, env: PRIVILEGED_ENV }, line, placed);
    return withCgroups(groups, this.#remember(context, handle), this.#deps.clock);
  }

  async recover(context: TaskContext, state: HandleState): Promise<TaskHandle | undefined> {
    const handle = recoverProcess(this.#deps, context, { ...state, depth: COMMAND_DEPTH });
    return handle && withCgroups(taskCgroups(context), this.#remember(context, handle), this.#deps.clock);
  }

  canFence(): boolean {
    return true;
  }

  #remember({ taskDir }: TaskContext, handle: TaskHandle): TaskHandle {
    this.#supervisors.set(taskDir, Number(handle.state.pid));
    void handle.exited.then(() => this.#supervisors.delete(taskDir));
    return handle;
  }

  exec(context: TaskContext, command: readonly string[], tty: boolean): ExecProcess {
    const supervisor = this.#supervisors.get(context.taskDir);
    const first = supervisor === undefined ? undefined : descendant(supervisor, COMMAND_DEPTH - 1);
    if (first === undefined) throw new DriverError("Task not running", false);
    const [name = "", ...rest] = command;
    const [program = "", ...args] = inCgroups(taskCgroups(context), [
      ...["/usr/bin/nsenter", "--target", String(first), "--mount", "--pid", "--ipc", "--net", "--root", "--wd", "--"],
      ...["/bin/sh", "/enter"],
      ...[(name.includes("/") && ownCommand(name, context, "/")) || name, ...rest],
    ]);
    return execProcess({ ...context, env: PRIVILEGED_ENV }, program, args, tty);
  }

  watch(report: (fingerprint: DriverFingerprint) => void): void {
    const isRoot = process.platform === "linux" && process.getuid?.() === 0;
    const description = isRoot ? "Healthy" : "Driver must run as root";
    report({ detected: isRoot, healthy: isRoot, description, attributes: {} });
  }
}

function isPrivate(option: string, mode = "private"): boolean {
  if (mode === "private" || mode === "host") return mode === "private";
  throw new DriverError(`${option} must be "private" or "host", not ${quote(mode)}`, false);
}

/** Looks for the command among the task's files and makes it executable. Returns its path inside the task's root. */
function ownCommand(command: string, { taskDir, sharedDir }: TaskContext, workDir: string): string | undefined {
  const written = command.includes("/") ? [resolve(workDir, command)] : [];
  return [...written, join("/local", command), join("/", command)].find((path) =>
    path.startsWith("/alloc/")
      ? makeExecutableInside(sharedDir, join(sharedDir, path.slice("/alloc".length)))
      : makeExecutableInside(taskDir, join(taskDir, path)),
  );
}
