// Mounts a tmpfs on a task's `secrets/` before anything is written there, and one on `private/`, where the agent keeps
// its own copy of a Vault token. The mounts outlive the agent, like the task; they last until the allocation ends.
import { existsSync, readdirSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Logger } from "@steppe/model";
import type { Task } from "@steppe/proto";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import type { Filesystem } from "../../drivers/driver.ts";
import { isInside, Pinned } from "../../inside-dir.ts";
import { engineSeesMount, mountTmpfs, mountTool, PINNED, seesMount } from "../../mounts.ts";
import type { Additions, PrestartRequest, PrestartStep } from "../prestart.ts";

/** As in Nomad. */
const DEFAULT_SIZE_MB = 1;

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
    const marker = join(context.supervisorDir, `${context.taskName}.tmpfs`);
    const hadTmpfs = existsSync(marker);
    // A task that started with `secrets/` on disk would see neither a new mount nor the secrets renewed in it.
    if (recovered && !hadTmpfs) return {};
    using taskDir = new Pinned(context.taskDir);
    if (!taskDir.info.isDirectory()) return {};
    using secrets = taskDir.ensure("secrets", 0o700);
    if (!isEmptyOnDisk(secrets, taskDir)) return {};
    if (hadTmpfs) this.#emptied = secrets.path;
    try {
      await mountTmpfs(secrets, this.#task.Resources?.SecretsMB || DEFAULT_SIZE_MB);
      await this.#checkVisible(realpathSync(secrets.path));
      using own = this.#task.Vault === undefined ? undefined : taskDir.ensure("private", 0o700);
      if (own !== undefined && isEmptyOnDisk(own, taskDir)) await mountTmpfs(own, DEFAULT_SIZE_MB);
      writeFileSync(marker, "");
    } catch (error) {
      for (const name of ["secrets", "private"]) await unmount(taskDir, name);
      const reason = (error as Error).message;
      this.#logger.warn({ task: context.taskName, reason }, "the task's secrets are on disk, not on a tmpfs");
    }
    return {};
  }

  /** Throws if the mount is invisible to a process that needs it, as when the agent has its own mount namespace. */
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

/** Whether the directory is empty and not yet a mount point. A mount would hide existing files. */
function isEmptyOnDisk({ info, handle }: Pinned, parent: Pinned): boolean {
  return info.isDirectory() && info.dev === parent.info.dev && readdirSync(handle).length === 0;
}

async function unmount(parent: Pinned, name: string): Promise<void> {
  using dir = unlessMissing(() => parent.child(name));
  if (dir?.info.isDirectory() && dir.info.dev !== parent.info.dev) await mountTool("umount", ["-l", PINNED], dir);
}
