// Mounts a tmpfs on a task's `secrets/` before anything is written there, and one on `private/`, where the agent keeps
// its own copy of a Vault token. The mounts outlive the agent, like the task; they go when the allocation ends.
import { execFile } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, readdirSync, realpathSync, writeFileSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import type { Logger } from "@steppe/model";
import type { Task } from "@steppe/proto";
import { SECRETS_MOUNT, unmountSecrets } from "@steppe/runtime/remove-tree";
import type { Filesystem } from "../drivers/driver.ts";
import { isInside } from "../inside-dir.ts";
import type { Additions, PrestartRequest, PrestartStep } from "../task/prestart.ts";

const run = promisify(execFile);
/** As in Nomad. */
const DEFAULT_SIZE_MB = 1;
const ENGINES = ["dockerd", "containerd", "podman"];

export class SecretsStep implements PrestartStep {
  readonly name = "secrets";
  readonly #task: Task;
  readonly #filesystem: Filesystem | undefined;
  readonly #logger: Logger;
  #hasRun = false;
  #emptied: string | undefined;

  constructor(task: Task, filesystem: Filesystem | undefined, logger: Logger) {
    this.#task = task;
    this.#filesystem = filesystem;
    this.#logger = logger;
  }

  /** Whether the path is on a tmpfs that was lost since the task last ran, as in a reboot. */
  wasEmptied(path: string): boolean {
    return this.#emptied !== undefined && isInside(this.#emptied, path);
  }

  async run({ context, recovered }: PrestartRequest): Promise<Additions> {
    if (this.#hasRun) return {};
    this.#hasRun = true;
    const secrets = join(context.taskDir, "secrets");
    const marker = join(context.supervisorDir, `${context.taskName}.tmpfs`);
    const hadTmpfs = existsSync(marker);
    // A task that started with the directory on disk would not see a mount, nor the secrets renewed in it.
    if ((recovered && !hadTmpfs) || !isEmptyOnDisk(secrets)) return {};
    if (hadTmpfs) this.#emptied = secrets;
    try {
      await mountTmpfs(secrets, this.#task.Resources?.SecretsMB || DEFAULT_SIZE_MB);
      await this.#checkVisible(realpathSync(secrets));
      const own = join(context.taskDir, "private");
      if (this.#task.Vault !== undefined && isEmptyOnDisk(own)) await mountTmpfs(own, DEFAULT_SIZE_MB);
      writeFileSync(marker, "");
    } catch (error) {
      await unmountSecrets(context.taskDir);
      const reason = (error as Error).message;
      this.#logger.warn({ task: context.taskName, reason }, "the task's secrets are on disk, not on a tmpfs");
    }
    return {};
  }

  /** An agent in a mount namespace of its own can make mounts that others do not see. */
  async #checkVisible(path: string): Promise<void> {
    const isSystemdService = process.ppid === 1 && process.env.INVOCATION_ID !== undefined;
    if (isSystemdService && (await seesMount("1", path)) === false) {
      throw new Error("the service has a private mount namespace, so a restarted agent would not find the mount");
    }
    if (this.#filesystem === "image" && !(await engineSeesMount(path))) {
      throw new Error("the container engine does not share the agent's mounts");
    }
  }
}

/** A mount would hide files that are already there, and would follow a link. */
function isEmptyOnDisk(path: string): boolean {
  const info = lstatSync(path, { throwIfNoEntry: false });
  if (info === undefined) return true;
  return info.isDirectory() && info.dev === lstatSync(dirname(path)).dev && readdirSync(path).length === 0;
}

async function mountTmpfs(path: string, sizeMb: number): Promise<void> {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  const { mode, uid, gid } = lstatSync(path);
  const options = `noexec,nosuid,nodev,size=${sizeMb}m,mode=${(mode & 0o777).toString(8)},uid=${uid},gid=${gid}`;
  const mount = (all: string) => run("mount", ["-t", "tmpfs", "-o", all, SECRETS_MOUNT, path]);
  // noswap needs Linux 6.4.
  await mount(`${options},noswap`).catch(() => mount(options));
}

/** Which process is behind the engine's socket is unknown, so every engine that has the path must see the mount. */
async function engineSeesMount(path: string): Promise<boolean> {
  const answers: (boolean | undefined)[] = [];
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    const command = await readFile(`/proc/${pid}/comm`, "utf8").catch(() => "");
    if (ENGINES.includes(command.trim())) answers.push(await seesMount(pid, path));
  }
  return answers.includes(true) && !answers.includes(false);
}

/** Undefined when the process does not have the path at all, or cannot be inspected. */
async function seesMount(pid: string, path: string): Promise<boolean | undefined> {
  const seen = await stat(`/proc/${pid}/root${path}`).catch(() => undefined);
  return seen && seen.dev === lstatSync(path).dev;
}
