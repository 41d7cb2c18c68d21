// Runs a command of the host in a root, namespaces and control groups of its own. Needs root.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Clock, Logger } from "@steppe/model";
import {
  type Driver,
  DriverError,
  type DriverStanding,
  type Filesystem,
  type HandleState,
  type TaskContext,
  type TaskHandle,
} from "../driver.ts";
import { OWN_ROOT } from "../environment.ts";
import { execProcess } from "../exec-process.ts";
import { prepareOwnDirectories } from "../own-directories.ts";
import { firstChild } from "../process-table.ts";
import { type OptionTable, readOptions } from "../read-options.ts";
import { recoverProcess, signalOf, startProcess } from "../supervised-process.ts";
import { isUnified, type TaskGroups, taskGroups } from "./cgroups.ts";
import { AS_USER_SCRIPT, CLEAN, ENVIRONMENT, environmentScript, HOST_PATHS, OWN_ROOT_SCRIPT } from "./own-root.ts";

const TASK_OPTIONS = {
  command: "string",
  args: "strings",
  work_dir: "string",
  cap_add: "strings",
  cap_drop: "strings",
} as const satisfies OptionTable;

/** Of the task's root, whoever it runs as. */
const DEFAULT_USER = "nobody";
const CAPABILITIES =
  "audit_write chown dac_override fowner fsetid kill mknod net_bind_service setfcap setgid setpcap setuid sys_chroot".split(
    " ",
  );

/** Joins the control groups, then becomes the rest of the line. No file of the host stays open for the task. */
const JOIN = 'n=$1; shift; while [ "$n" -gt 0 ]; do echo $$ >"$1"; shift; n=$((n - 1)); done; exec "$@" 9>&-';

export interface IsolatedCommand {
  readonly command: string;
  readonly args: readonly string[];
  readonly workDir: string;
  readonly capAdd: readonly string[];
  readonly capDrop: readonly string[];
}

export class ExecDriver implements Driver {
  readonly name: string = "exec";
  readonly filesystem: Filesystem = "chroot";
  readonly #parts: { readonly clock: Clock; readonly logger: Logger };

  constructor(clock: Clock, logger: Logger) {
    this.#parts = { clock, logger };
  }

  async start(context: TaskContext): Promise<TaskHandle> {
    const { command = "", args = [], ...options } = readOptions(context.config, TASK_OPTIONS, "config");
    if (command === "") throw new DriverError(`missing command for ${this.name} driver`, false);
    const { work_dir: workDir = "/", cap_add: capAdd = [], cap_drop: capDrop = [] } = options;
    return this.startIsolated(context, { command, args, workDir, capAdd, capDrop });
  }

  async startIsolated(context: TaskContext, wanted: IsolatedCommand): Promise<TaskHandle> {
    if (["root", "0"].includes(context.user))
      throw new DriverError(`user "root" is not allowed for ${this.name}`, false);
    prepareOwnDirectories(context);
    const groups = groupsOf(context);
    const line = [
      "/bin/sh",
      "-c",
      JOIN,
      "sh",
      String(groups.joinFiles.length),
      ...groups.joinFiles,
      ...["/usr/bin/unshare", "--mount", "--pid", "--ipc", "--fork", "--kill-child=KILL"],
      ...["/bin/sh", "-c", OWN_ROOT_SCRIPT, "steppe-task"],
      ...rootArguments(context, wanted),
      wanted.command,
      ...wanted.args,
    ];
    rmSync(environmentFile(context), { force: true });
    writeFileSync(environmentFile(context), environmentScript(context.env), { mode: 0o444 });
    return limited(await startProcess(this.#parts, { ...context, env: CLEAN }, line), groups);
  }

  async recover(context: TaskContext, state: HandleState): Promise<TaskHandle | undefined> {
    const handle = recoverProcess(this.#parts, context, state);
    return handle === undefined ? undefined : limited(handle, groupsOf(context));
  }

  exec(context: TaskContext, command: readonly string[], tty: boolean): ReturnType<typeof execProcess> {
    const pid = firstProcess(groupsOf(context));
    const enter = ["--target", String(pid), "--mount", "--pid", "--ipc", "--net", "--root", "--wd", "--"];
    const as = ["/bin/sh", "-c", AS_USER_SCRIPT, "sh", context.user || DEFAULT_USER];
    return execProcess({ ...context, env: CLEAN }, "/usr/bin/nsenter", [...enter, ...as, ...command], tty);
  }

  watch(tell: (standing: DriverStanding) => void): void {
    const isRoot = process.platform === "linux" && process.getuid?.() === 0;
    const description = isRoot ? "Healthy" : "Driver must run as root";
    tell({ detected: isRoot, healthy: isRoot, description, attributes: {} });
  }
}

function rootArguments(context: TaskContext, { workDir, capAdd, capDrop }: IsolatedCommand): string[] {
  const { sharedDir, taskDir, supervisorDir, taskName } = context;
  const mounts = [
    [sharedDir, OWN_ROOT.NOMAD_ALLOC_DIR, "rw"],
    [join(taskDir, "local"), OWN_ROOT.NOMAD_TASK_DIR, "rw"],
    [join(taskDir, "secrets"), OWN_ROOT.NOMAD_SECRETS_DIR, "rw"],
    [join(taskDir, "tmp"), "/tmp", "rw"],
    [environmentFile(context), ENVIRONMENT, "ro"],
    ...context.mounts.map(({ hostPath, taskPath, readOnly }) => [hostPath, taskPath, readOnly ? "ro" : "rw"]),
  ];
  return [
    join(supervisorDir, `${taskName}.root`),
    context.user || DEFAULT_USER,
    String(HOST_PATHS.length),
    ...HOST_PATHS,
    String(mounts.length),
    ...mounts.flat(),
    workDir,
    capabilities(capAdd, capDrop),
  ];
}

/** Nobody but root comes as far on the host; in the root the task's user reads it. */
function environmentFile({ supervisorDir, taskName }: TaskContext): string {
  return join(supervisorDir, `${taskName}.env`);
}

/** As setpriv wants them: none but these. Throws `DriverError` for one that tasks may not have. */
function capabilities(added: readonly string[], dropped: readonly string[]): string {
  const plain = (names: readonly string[]) => names.map((name) => name.toLowerCase().replace(/^cap_/, ""));
  const denied = plain(added).filter((name) => !CAPABILITIES.includes(name));
  if (denied.length > 0) {
    throw new DriverError(`driver does not allow the following capabilities: ${denied.join(", ")}`, false);
  }
  const without = plain(dropped);
  const kept = without.includes("all") ? [] : CAPABILITIES.filter((name) => !without.includes(name));
  return ["-all", ...new Set([...kept, ...plain(added)])]
    .map((name) => (name === "-all" ? name : `+${name}`))
    .join(",");
}

function groupsOf(context: TaskContext): TaskGroups {
  try {
    return taskGroups(context);
  } catch (error) {
    const version = isUnified() ? 2 : 1;
    const message = `cannot limit the task by control groups (version ${version}): ${(error as Error).message}`;
    throw new DriverError(message, false, { cause: error });
  }
}

function limited(handle: TaskHandle, groups: TaskGroups): TaskHandle {
  const exited = handle.exited.then((result) =>
    groups.ranOutOfMemory() ? { ...result, message: "OOM Killed", oomKilled: true } : result,
  );
  return {
    ...handle,
    exited,
    signal: (name) => {
      const signal = signalOf(name);
      const command = firstChild(firstProcess(groups));
      if (command !== undefined) process.kill(command, signal);
    },
    discard: () => {
      handle.discard?.();
      try {
        groups.remove();
      } catch {
        // A process is still ending: the next start of the task takes the group as it is.
      }
    },
  };
}

/** The one that is the task's first in its own namespace. */
function firstProcess({ joinFiles: [file = ""] }: TaskGroups): number {
  const pids = readFileSync(file, "utf8").trim().split("\n");
  const inner = pids.find((pid) => /^NSpid:\s+\d+\s+1$/m.test(statusOf(pid)));
  if (inner === undefined) throw new DriverError("Task not running", false);
  return Number(inner);
}

function statusOf(pid: string): string {
  return readdirSync("/proc").includes(pid) ? readFileSync(`/proc/${pid}/status`, "utf8") : "";
}
