// Runs a command as a process of the host, without isolation.
import { accessSync, constants as fsConstants, statSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { makeExecutableInside } from "../inside-dir.ts";
import { accountOf } from "../users.ts";
import { inCgroups, namedCgroups, type TaskCgroups, taskCgroups, trackingCgroup, withCgroups } from "./cgroups.ts";
import { DENIED_USERS, userCheck } from "./denied-users.ts";
import { type Driver, DriverError, type TaskContext } from "./driver.ts";
import { execProcess } from "./exec-process.ts";
import { isListed } from "./inherited-variables.ts";
import { type Options, readOptions } from "./read-options.ts";
import { keepingAllVariables, type Launch } from "./shell.ts";
import { inGroupNetwork, type ProcessContext, recoverProcess, startProcess } from "./supervised-process.ts";

export const RAW_EXEC_PLUGIN = {
  ...DENIED_USERS,
  enabled: "bool",
  default_user: "string",
  no_cgroups: "bool",
  enforce_limits: "bool",
  denied_envvars: "strings",
} as const;

const TASK_OPTIONS = {
  command: "string",
  args: "strings",
  work_dir: "string",
  oom_score_adj: "number",
  denied_envvars: "strings",
  cgroup_v1_override: "map",
  cgroup_v2_override: "string",
} as const;

const WITH_OOM_SCORE = 'echo "$1" >/proc/self/oom_score_adj; shift; exec "$@"';

export function createRawExecDriver(deps: ProcessContext, plugin: Options<typeof RAW_EXEC_PLUGIN> = {}): Driver {
  const checkUser = userCheck(plugin);
  const optionsOf = (context: TaskContext) => readOptions(context.config, TASK_OPTIONS, "config");

  function cgroupsOf(context: TaskContext): TaskCgroups | undefined {
    const { cgroup_v1_override: v1, cgroup_v2_override: v2 } = optionsOf(context);
    if (plugin.no_cgroups) return undefined;
    return namedCgroups(v1, v2) ?? (plugin.enforce_limits ? taskCgroups(context) : trackingCgroup(context));
  }

  function launch(context: TaskContext, [command = "", ...args]: readonly string[]): Launch {
    const account = context.user === "" ? undefined : accountOf(context.user);
    checkUser(account ?? { uid: process.getuid?.() ?? 0, groups: [process.getgid?.() ?? 0] });
    const denied = [...(plugin.denied_envvars ?? []), ...(optionsOf(context).denied_envvars ?? [])];
    const allowed = Object.entries({ ...account?.env, ...context.env }).filter(([name]) => !isListed(denied, name));
    const { line: unpinned, env } = keepingAllVariables({
      line: [findCommand(command, context), ...args],
      env: Object.fromEntries(allowed),
    });
    const { cores } = context.resources;
    const isPinned = cores.length > 0 && process.platform === "linux";
    const line = isPinned ? ["/usr/bin/taskset", "-c", cores.join(","), ...unpinned] : unpinned;
    if (account === undefined) return { line, env };
    // The task gets its user's supplementary groups, and none of the agent's capabilities.
    const ids = [`--reuid=${account.uid}`, `--regid=${account.gid}`, "--init-groups", "--bounding-set=-all"];
    return { line: ["/usr/bin/setpriv", ...ids, "--", ...line], env };
  }

  return {
    name: "raw_exec",
    filesystem: "host",
    defaultUser: plugin.default_user,
    canFence: () => true,
    start: async (context) => {
      const { command = "", args = [], oom_score_adj: score, work_dir: workDir } = optionsOf(context);
      if (command === "") throw new DriverError("missing command for raw_exec driver", false);
      const { line, env } = launch(context, [command, ...args]);
      const scored = score === undefined ? line : ["/bin/sh", "-c", WITH_OOM_SCORE, "sh", String(score), ...line];
      const groups = cgroupsOf(context);
      const options = { workDir, cgroupProcs: groups?.procsFile };
      const handle = await startProcess(deps, { ...context, env }, inCgroups(groups, scored), options);
      return withCgroups(groups, handle, deps.clock);
    },
    recover: async (context, state) => {
      const handle = recoverProcess(deps, context, state);
      return handle && withCgroups(cgroupsOf(context), handle, deps.clock);
    },
    exec: (context, command, tty) => {
      const { line, env } = launch(context, command);
      const [program = "", ...args] = inGroupNetwork(context, inCgroups(cgroupsOf(context), line));
      return execProcess({ ...context, env }, program, args, tty);
    },
  };
}

/**
 * A path is tried as written, then in `local/` and the task directory. A bare name is tried in those two directories,
 * then in PATH.
 */
function findCommand(command: string, { taskDir, env }: TaskContext): string {
  const own = [join(taskDir, "local", command), join(taskDir, command)];
  const onPath = (env.PATH ?? "").split(delimiter).map((directory) => resolve(taskDir, directory, command));
  const isPath = command.includes("/");
  for (const path of isPath ? [resolve(taskDir, command), ...own] : [...own, ...onPath]) {
    // Artifacts and templates come without an execute bit.
    if (makeExecutableInside(dirname(taskDir), path) || isExecutable(path)) return path;
  }
  const where = isPath ? "no such executable file" : "executable file not found in $PATH";
  throw new DriverError(`failed to launch command: exec: ${JSON.stringify(command)}: ${where}`, false);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, fsConstants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
