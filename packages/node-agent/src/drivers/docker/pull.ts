// Pulls one image and reports its progress.

import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { excerpt, parseJson } from "@steppe/runtime/http-reply";
import * as v from "valibot";
import * as is from "../../shape.ts";
import { type Engine, EngineError } from "./engine.ts";
import type { ImageName } from "./images.ts";

export interface PullLimits {
  readonly timeoutMs: number;
  /** The inactivity timeout. Ignored for Podman, which sends nothing while it downloads a layer. */
  readonly silentMs: number;
}

/** One line of the engine's progress stream. */
const STEP = is.object({
  id: v.nullish(v.string()),
  status: v.nullish(v.string()),
  progressDetail: v.nullish(is.object({ current: v.nullish(is.number), total: v.nullish(is.number) })),
  error: v.nullish(v.string()),
  /** Podman reports only the text that its CLI would print. */
  stream: v.nullish(v.string()),
});
const LINE_CHARS_MAX = 2 ** 20;
/** Far above any real image: storage drivers allow about 128 layers. */
const LAYERS_MAX = 10_000;

/** Progress is reported rarely, because a task keeps only its last ten events. */
const REPORT_EVERY_MS = 60_000;
const FIRST_AFTER_MS = 10_000;

/** Calls `report` periodically with the progress of a slow pull. Throws `EngineError`. */
export async function pullImage(
  engine: Engine,
  image: ImageName,
  credentials: object | undefined,
  limits: PullLimits,
  clock: Clock,
  report: (message: string) => void,
  stop: AbortSignal,
): Promise<void> {
  const cancel = new AbortController();
  const signal = AbortSignal.any([stop, cancel.signal]);
  const beganMs = clock.monotonicMs();
  let lastActivityMs = beganMs;
  const isPodman = image.podman !== undefined;
  const progress = isPodman ? new PodmanProgress() : new DockerProgress();
  const add = (line: string) => {
    const step = is.checked(STEP, parseJson(line));
    if (step.error) throw new EngineError(500, excerpt(step.error));
    progress.add(step);
  };
  const watch = async () => {
    for (let reportedMs = beganMs + FIRST_AFTER_MS - REPORT_EVERY_MS; !signal.aborted; ) {
      await pause(clock, 1000, signal);
      const nowMs = clock.monotonicMs();
      if (nowMs - beganMs >= limits.timeoutMs)
        cancel.abort(new Error(`pull timed out after ${limits.timeoutMs / 1000} s`));
      if (!isPodman && nowMs - lastActivityMs >= limits.silentMs)
        cancel.abort(new Error(`no progress for ${limits.silentMs / 1000} s`));
      if (nowMs - reportedMs < REPORT_EVERY_MS || signal.aborted) continue;
      reportedMs = nowMs;
      report(`${isPodman ? "Podman" : "Docker"} image pull progress: ${progress}`);
    }
  };
  void watch();
  try {
    const [path, query] = pullCall(image);
    const response = await engine.stream("POST", path, {
      query,
      ...(credentials !== undefined && { headers: { "X-Registry-Auth": base64url(credentials) } }),
      signal,
    });
    let rest = "";
    for await (const chunk of response as AsyncIterable<Buffer>) {
      lastActivityMs = clock.monotonicMs();
      const lines = (rest + chunk.toString("utf8")).split("\n");
      rest = lines.pop() ?? "";
      if (rest.length > LINE_CHARS_MAX) throw new Error(`a progress line is longer than ${LINE_CHARS_MAX} characters`);
      for (const line of lines) if (line.trim() !== "") add(line);
    }
    if (rest.trim() !== "") add(rest);
  } catch (error) {
    const why = cancel.signal.aborted ? (cancel.signal.reason as Error).message : (error as Error).message;
    throw error instanceof EngineError && !cancel.signal.aborted ? error : new EngineError(0, why, { cause: error });
  } finally {
    cancel.abort();
  }
}

/** Podman's own route resolves short names by the host's configuration, and can choose a platform. */
function pullCall({ repository, tag, podman }: ImageName): [path: string, query: Record<string, string | boolean>] {
  if (podman === undefined) return ["/images/create", { fromImage: repository, ...(tag !== "" && { tag }) }];
  return ["/libpod/images/pull", { reference: tag === "" ? repository : `${repository}:${tag}`, ...podman }];
}

/** Podman announces each layer, but neither its size nor its end, so there is nothing to count. */
class PodmanProgress {
  #lastStep = "Waiting for the registry";

  add({ stream }: v.InferInput<typeof STEP>): void {
    if (stream?.trim()) this.#lastStep = excerpt(stream.trim());
  }

  toString(): string {
    return this.#lastStep;
  }
}

class DockerProgress {
  readonly #layers = new Map<string, { current: number; total: number; done: boolean }>();

  add({ id, status, progressDetail }: v.InferInput<typeof STEP>): void {
    if (!id || !/^[0-9a-f]{12}$/.test(id)) return;
    if (this.#layers.size > LAYERS_MAX) throw new EngineError(0, `the image has more than ${LAYERS_MAX} layers`);
    const { current = 0, total = 0 } = this.#layers.get(id) ?? {};
    this.#layers.set(id, {
      current: status === "Downloading" ? (progressDetail?.current ?? current) : current,
      total: status === "Downloading" ? (progressDetail?.total ?? total) : total,
      done: status === "Pull complete" || status === "Already exists",
    });
  }

  toString(): string {
    const layers = [...this.#layers.values()];
    const mib = (of: (layer: (typeof layers)[number]) => number) =>
      (layers.reduce((sum, layer) => sum + of(layer), 0) / 2 ** 20).toFixed(1);
    const done = layers.filter((layer) => layer.done).length;
    return `Pulled ${done}/${layers.length} layers (${mib(({ current }) => current)} of ${mib(({ total }) => total)} MiB)`;
  }
}

/** Adds the padding that Node omits, because engines ignore unpadded credentials. */
function base64url(value: object): string {
  const text = Buffer.from(JSON.stringify(value)).toString("base64url");
  return text.padEnd(Math.ceil(text.length / 4) * 4, "=");
}
