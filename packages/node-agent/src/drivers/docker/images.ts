// Pulls images for tasks, and garbage-collects them after their last use.
//
// 1. Tasks that need the same image at the same time share one pull.
// 2. An image is removed only after it has been unused for `gc.image_delay`, and only under the names that this agent
//    pulled. An image that was built or tagged locally could not be pulled again.
import { createReadStream } from "node:fs";
import { dirname, join } from "node:path";
import { orAborted } from "@steppe/concurrency";
import { type Clock, type Logger, quote } from "@steppe/model";
import { openInside } from "../../inside-dir.ts";
import { DriverError, type StartRequest, type TaskContext } from "../driver.ts";
import { type Engine, EngineError } from "./engine.ts";
import { type DockerOptions, durationMs } from "./plugin-options.ts";
import { pullImage } from "./pull.ts";
import { PulledImages } from "./pulled-images.ts";
import { credentialsFor } from "./registry-auth.ts";
import type { ContainerTask } from "./task-options.ts";

interface ImageInfo {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
}

export interface ImageName {
  /** Includes the digest, if the name has one. */
  readonly repository: string;
  /** Empty if the name has a digest. */
  readonly tag: string;
  /** Extra query parameters for a pull by Podman. Undefined for Docker. */
  readonly podman?: Readonly<Record<string, string | boolean>> | undefined;
}

const GIVE_A_TAG = `. The tag "latest" is always pulled: to run the image on this node, give it another tag`;

export class Images {
  readonly #engine: Engine;
  readonly #options: DockerOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #pulled: PulledImages;
  readonly #pulls = new Map<string, Pull>();
  /** The names of the containers that use each image, by image ID. */
  readonly #users = new Map<string, Set<string>>();
  readonly #closing = new AbortController();

  constructor(engine: Engine, options: DockerOptions, clock: Clock, logger: Logger, stateDir?: string) {
    this.#pulled = new PulledImages(stateDir, logger);
    this.#engine = engine;
    this.#options = options;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Pulls or loads the task's image if necessary, and resolves with its ID. Throws `DriverError`. */
  async provide(context: Pick<TaskContext, "taskDir">, task: ContainerTask, request: StartRequest): Promise<string> {
    const name = (task.image ?? "").replace(/^https:\/\//, "");
    if (task.podman !== undefined && task.load !== undefined) return this.#load(context, task.load);
    const { repository, tag } = parseImageName(name);
    const here = await this.#find(name);
    const isPulledAnew = task.force_pull === true || (tag === "latest" && task.podman === undefined);
    if (here !== undefined && !isPulledAnew) return here.Id;
    if (task.load !== undefined) return this.#load(context, task.load, name);
    request.note("Downloading image");
    try {
      await this.#pull(name, { repository, tag, podman: task.podman?.pull }, task, request);
    } catch (error) {
      if (here === undefined || !(error instanceof EngineError)) throw pullFailure(name, error);
      // Falls back to the local image if the registry is unreachable. In a local cluster, whose images are built
      // locally, the fallback also applies when the registry rejects the pull.
      const isFromBuild = this.#options.isInLocalCluster && task.force_pull !== true;
      if (isRefusal(error) && !isFromBuild) throw pullFailure(name, error, task.force_pull ? "" : GIVE_A_TAG);
      request.note(`Failed to check for a newer image, using the local one: ${error.message}`);
      return here.Id;
    }
    const pulled = await this.#find(name);
    if (pulled === undefined) throw new DriverError(`Failed to pull \`${name}\`: image not found after the pull`, true);
    const reference = tag === "" ? repository : `${repository}:${tag}`;
    if (here === undefined || this.#pulled.namesOf(here.Id).includes(reference)) this.#pulled.add(pulled.Id, reference);
    return pulled.Id;
  }

  use(image: string, user: string): void {
    const users = this.#users.get(image) ?? new Set();
    this.#users.set(image, users.add(user));
  }

  /** Resolves once the image has been removed or kept; never rejects. */
  async release(image: string, user: string): Promise<void> {
    const users = this.#users.get(image);
    users?.delete(user);
    if (users?.size === 0 && this.#options.gc.images) await this.#removeLater(image, users);
  }

  close(): void {
    this.#closing.abort();
  }

  async #removeLater(image: string, users: ReadonlySet<string>): Promise<void> {
    try {
      await this.#clock.after(this.#options.gc.imageDelayMs, this.#closing.signal);
      if (users.size > 0 || this.#users.get(image) !== users) return;
      this.#users.delete(image);
      await this.#remove(image);
    } catch (error) {
      // Another user of the engine may still need the image.
      if (!this.#closing.signal.aborted) this.#logger.debug({ err: error, image }, "failed to remove an unused image");
    }
  }

  async #remove(image: string): Promise<void> {
    const names = this.#pulled.namesOf(image);
    if (names.length === 0) return;
    for (const name of names.filter(isTag)) {
      // The tag may have moved to a local build, or to a newer pull.
      if ((await this.#find(name))?.Id === image) await this.#delete(name);
    }
    // The engine deletes an image with its last tag. If the image remains, it is untagged or someone else tagged it.
    const left = await this.#find(image);
    if (left !== undefined && !left.RepoTags?.some(isTag)) await this.#delete(image);
    this.#pulled.delete(image);
  }

  async #delete(name: string): Promise<void> {
    await this.#engine.delete(`/images/${encodeURIComponent(name)}`);
    this.#logger.info({ image: name }, "removed an unused image");
  }

  async #find(name: string): Promise<ImageInfo | undefined> {
    try {
      return await this.#engine.get<ImageInfo>(`/images/${encodeURIComponent(name)}/json`);
    } catch (error) {
      if (error instanceof EngineError && error.status === 404) return undefined;
      throw new DriverError((error as Error).message, true, { cause: error });
    }
  }

  /** Loads an image archive. Resolves with the ID of the image `name`, or by default of the archive's first image. */
  async #load({ taskDir }: Pick<TaskContext, "taskDir">, archive: string, name?: string): Promise<string> {
    const path = join(taskDir, "local", archive);
    let reply: string;
    try {
      const content = createReadStream(path, { fd: openInside(dirname(taskDir), path) });
      reply = await this.#engine.upload("/images/load", content).finally(() => content.destroy());
    } catch (error) {
      throw new DriverError(`unable to load image archive: ${(error as Error).message}`, false, { cause: error });
    }
    const wanted = name ?? /Loaded image(?: ID|\(s\))?: ([^\s",\\]+)/.exec(reply)?.[1] ?? "";
    const loaded = wanted === "" ? undefined : await this.#find(wanted);
    if (loaded === undefined)
      throw new DriverError(`archive ${quote(archive)} does not contain the image ${wanted}`, false);
    return loaded.Id;
  }

  async #pull(name: string, image: ImageName, task: ContainerTask, request: StartRequest): Promise<void> {
    const credentials = await credentialsFor(image.repository, task, this.#options).catch((error) => {
      if (task.auth_soft_fail === true) return undefined;
      throw error;
    });
    const key = JSON.stringify([name, credentials, image.podman]);
    const underway = this.#pulls.get(key) ?? this.#begin(key, image, credentials, task);
    underway.listeners.add(request.note);
    const killed = () => new DriverError("task was killed during the image pull", false);
    try {
      await orAborted(underway.done, request.signal, killed);
    } finally {
      underway.listeners.delete(request.note);
      // Cancel the pull once no task waits for it.
      if (underway.listeners.size === 0) underway.stop.abort();
    }
  }

  #begin(key: string, image: ImageName, credentials: object | undefined, task: ContainerTask): Pull {
    const { timeoutMs, silentMs } = this.#options.pull;
    const listeners = new Set<StartRequest["note"]>();
    const stop = new AbortController();
    const limits = {
      timeoutMs:
        task.image_pull_timeout === undefined ? timeoutMs : durationMs(task.image_pull_timeout, "image_pull_timeout"),
      silentMs,
    };
    const report = (message: string) => {
      for (const note of listeners) note(message);
    };
    const done = pullImage(this.#engine, image, credentials, limits, this.#clock, report, stop.signal);
    const pull = { done: done.finally(() => this.#pulls.delete(key)), listeners, stop };
    this.#pulls.set(key, pull);
    return pull;
  }
}

function isTag(reference: string): boolean {
  return !reference.includes("@");
}

interface Pull {
  readonly done: Promise<void>;
  readonly listeners: Set<StartRequest["note"]>;
  readonly stop: AbortController;
}

/** Throws `DriverError` for an invalid image reference. */
export function parseImageName(name: string): ImageName {
  const parts = /^([a-zA-Z0-9][\w.\-/:]*?)(?::([\w][\w.-]{0,127}))?(@[a-z0-9+._-]+:[0-9a-fA-F]{32,})?$/.exec(name);
  if (parts === null) throw new DriverError(`unable to create local docker image ${quote(name)}: no image name`, false);
  const [, repository = "", tag, digest] = parts;
  return digest === undefined ? { repository, tag: tag ?? "latest" } : { repository: repository + digest, tag: "" };
}

/** Whether the registry responded that the image does not exist or that access is denied. */
function isRefusal({ status, message }: EngineError): boolean {
  return status === 404 || /denied|unauthorized|not found|manifest unknown|no basic auth|forbidden/i.test(message);
}

function pullFailure(name: string, error: unknown, advice = ""): Error {
  if (!(error instanceof EngineError)) return error as Error;
  return new DriverError(`Failed to pull \`${name}\`: ${error.message}${advice}`, !isRefusal(error), { cause: error });
}
