// The engine resolves the source of a bind mount when the container starts, long after the agent has checked it. By
// then another task of the allocation may have replaced the source with a symlink to any host path.
//
// So the agent bind-mounts each checked source in a staging directory that no task can write to, and gives the engine
// the staged path. The staged mounts are removed once the container has started.
//
// An agent that cannot mount allows only the sources that no other task can replace.
import { mkdirSync, readdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { type Logger, quote } from "@steppe/model";
import { removeTree, unmountSecrets } from "@steppe/runtime/remove-tree";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { EscapeError, isInside, Pinned, pinInside } from "../../inside-dir.ts";
import { engineSeesMount, mountTmpfs, mountTool, PINNED } from "../../mounts.ts";
import { DriverError, type TaskContext } from "../driver.ts";
import { ownDirectories, pinOwnDirectory } from "../own-directories.ts";
import type { CreateRequest } from "./agent-container.ts";
import { pinSource } from "./volumes.ts";

export interface PinDeps {
  /** If true, jobs may mount any host path anyway, so only the task's standard directories are pinned. */
  readonly volumesEnabled: boolean;
  /** In a local cluster, jobs have `raw_exec` too. */
  readonly isInLocalCluster: boolean;
  readonly logger: Logger;
}

/** Calls `start`, which creates and starts the container, with the request's bind sources replaced by staged paths. */
export async function withPinnedSources(
  context: TaskContext,
  request: CreateRequest,
  deps: PinDeps,
  start: (request: CreateRequest) => Promise<string>,
): Promise<string> {
  if (!context.hasSiblings) return start(request);
  const stage = new SourceStage(context, deps);
  if (!(await stage.open())) {
    return start(deps.volumesEnabled || deps.isInLocalCluster ? request : await withOwnSources(context, request));
  }
  try {
    return await start(await mapSources(request, (path, create) => stage.add(path, create)));
  } finally {
    // The container may already be running, so a failed cleanup must not fail the start.
    await stage.close().catch((err: unknown) => deps.logger.warn({ err }, "failed to unmount a container's sources"));
  }
}

/** `create` says whether the engine would create a missing source. */
async function mapSources(
  request: CreateRequest,
  replace: (path: string, create: boolean) => string | Promise<string>,
): Promise<CreateRequest> {
  const Binds: string[] = [];
  for (const bind of request.HostConfig?.Binds ?? []) {
    const [source = "", ...rest] = bind.split(":");
    Binds.push([await replace(source, true), ...rest].join(":"));
  }
  const Mounts = [...(request.HostConfig?.Mounts ?? [])];
  for (const [n, mount] of Mounts.entries()) {
    if (mount.Type === "bind") Mounts[n] = { ...mount, Source: await replace(mount.Source ?? "", false) };
  }
  return { ...request, HostConfig: { ...request.HostConfig, Binds, Mounts } };
}

/**
 * Every task of the group mounts only the shared directory and what is in its own. So no other task can write to the
 * parent of any source. That excludes the read-only mount of the logs, which stay visible in `/alloc`.
 */
function withOwnSources(context: TaskContext, request: CreateRequest): Promise<CreateRequest> {
  const { taskDir, sharedDir, logsDir } = context;
  const Binds = (request.HostConfig?.Binds ?? []).filter((bind) => !bind.startsWith(`${logsDir}:/alloc/logs:`));
  const Mounts = (request.HostConfig?.Mounts ?? []).filter(
    (it) => it.Source !== logsDir || it.Target !== "/alloc/logs",
  );
  return mapSources({ ...request, HostConfig: { ...request.HostConfig, Binds, Mounts } }, (path) => {
    if (path === sharedDir || !isInside(dirname(taskDir), path)) return path;
    try {
      using source = pinInside(taskDir, path);
      return source.path;
    } catch (error) {
      if (!(error instanceof EscapeError)) throw error;
      const reason = "this node agent cannot keep the group's other tasks from replacing it with a link to the host";
      const remedy = "use /alloc in the container, run the agent as root on the engine's host, or enable volumes";
      throw new DriverError(`cannot mount ${quote(relative(taskDir, path))}: ${reason}; ${remedy}`, false);
    }
  });
}

/** A tmpfs with a bind mount for each source. After an agent crash, it is cleaned up like a task's secrets tmpfs. */
class SourceStage {
  readonly #context: TaskContext;
  readonly #deps: PinDeps;
  readonly #dir: string;
  readonly #sources: string[] = [];

  constructor(context: TaskContext, deps: PinDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#dir = join(context.supervisorDir, `${context.taskName}.mounts`);
  }

  /** False if the agent cannot create mounts that the engine sees. */
  async open(): Promise<boolean> {
    await this.#unmount();
    await removeTree(this.#dir);
    mkdirSync(this.#dir, { mode: 0o700 });
    try {
      using dir = new Pinned(this.#dir);
      await mountTmpfs(dir, 1);
      if (await engineSeesMount(realpathSync(this.#dir))) return true;
    } catch (err) {
      this.#deps.logger.debug({ err }, "cannot mount a container's sources");
    }
    await this.#unmount();
    return false;
  }

  /** Resolves with the path to give the engine. */
  async add(path: string, create: boolean): Promise<string> {
    const context = this.#context;
    const isOwn = ownDirectories(context).includes(path);
    if (!isOwn && (this.#deps.volumesEnabled || !isInside(dirname(context.taskDir), path))) return path;
    using source = isOwn ? pinOwnDirectory(context, path) : pinSource(context, path, { create });
    const staged = join(this.#dir, String(this.#sources.length));
    if (source.info.isDirectory()) mkdirSync(staged);
    else writeFileSync(staged, "");
    await mountTool("mount", ["--rbind", PINNED, staged], source);
    this.#sources.push(path);
    return staged;
  }

  /** Replaces the mounts with symlinks, because `docker cp` and `docker restart` resolve the sources again. */
  async close(): Promise<void> {
    await this.#unmount();
    for (const [n, path] of this.#sources.entries()) symlinkSync(path, join(this.#dir, String(n)));
  }

  async #unmount(): Promise<void> {
    for (const name of unlessMissing(() => readdirSync(this.#dir)) ?? []) {
      using staged = new Pinned(join(this.#dir, name));
      // Otherwise the unmount would propagate to the mounts below the source, such as the task's secrets.
      if (!staged.info.isSymbolicLink()) await mountTool("mount", ["--make-rprivate", PINNED], staged).catch(() => {});
    }
    await unmountSecrets(this.#dir);
  }
}
