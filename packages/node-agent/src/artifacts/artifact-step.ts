// Fetches a task's artifacts before its first start. If one fails and the restart policy retries the task, the
// artifacts that succeeded are not fetched again.
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import type { Clock } from "@steppe/model";
import type { Task, TaskArtifact } from "@steppe/proto";
import type { ArtifactConfig } from "../config.ts";
import type { TaskContext } from "../drivers/driver.ts";
import { interpolate } from "../drivers/interpolate.ts";
import * as taskEvents from "../task/events.ts";
import { PrestartError, type PrestartRequest, type PrestartStep } from "../task/prestart.ts";
import { taskPath } from "../task-path.ts";
import { userNamed } from "../users.ts";
import type { ArtifactRequest } from "./fetch-artifact.ts";
import { LIMITS } from "./limits.ts";
import { fetchInChildProcess } from "./run-fetch.ts";

/** The limit on concurrent downloads for one task. */
const FETCHES_MAX = 3;

export function artifactStep(
  { Artifacts }: Task,
  clock: Clock,
  isLost: (path: string) => boolean = () => false,
  config: ArtifactConfig = { environment: [] },
): PrestartStep {
  const missing = new Set(Artifacts);
  const fetchNext = async (waiting: TaskArtifact[], request: PrestartRequest): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      await fetch(next, request, clock, config);
      missing.delete(next);
    }
  };
  return {
    name: "artifacts",
    isBounded: true,
    run: async (request) => {
      if (request.recovered) return {};
      // A task that has run before had all its artifacts. Fetch only those that were lost: a reboot empties secrets/.
      const { context } = request;
      for (const it of context.attempt > 0 ? missing : []) {
        if (!isLost(taskPath(it.RelativeDest || "local/", context).path)) missing.delete(it);
      }
      if (missing.size === 0) return {};
      request.note(taskEvents.downloadingArtifacts);
      const waiting = [...missing];
      const fetches = Array.from({ length: FETCHES_MAX }, () => fetchNext(waiting, request));
      const failed = (await Promise.allSettled(fetches)).find((it) => it.status === "rejected");
      if (failed !== undefined) throw failed.reason;
      return {};
    },
  };
}

async function fetch(
  artifact: TaskArtifact,
  { context, signal }: PrestartRequest,
  clock: Clock,
  config: ArtifactConfig,
): Promise<void> {
  mkdirSync(context.supervisorDir, { recursive: true });
  const scratch = mkdtempSync(join(context.supervisorDir, "artifact-"));
  try {
    const limits = { ...LIMITS, ...config.limits };
    const environment = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => config.environment.includes(name))),
      ...(artifact.GetterInsecure && { NODE_TLS_REJECT_UNAUTHORIZED: "0", GIT_SSL_NO_VERIFY: "true" }),
    };
    await fetchInChildProcess({ ...requestOf(artifact, context, scratch), limits }, environment, clock, signal);
  } catch (error) {
    const event = taskEvents.artifactFailed(artifact.GetterSource, error);
    throw new PrestartError(event, true, { cause: error });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function requestOf(artifact: TaskArtifact, context: TaskContext, scratch: string): Omit<ArtifactRequest, "limits"> {
  const filled = (text: string) => interpolate(text, context.variables);
  const all = (map: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(map).map(([name, value]) => [name, filled(value)]));
  const source = filled(artifact.GetterSource);
  const mode = artifact.GetterMode || "any";
  const otherwise = mode === "file" ? `local/${basename(source.replace(/[?#].*$/, ""))}` : "local/";
  const owner = artifact.Chown && context.user !== "" ? userNamed(context.user) : undefined;
  return {
    source,
    options: all(artifact.GetterOptions),
    headers: all(artifact.GetterHeaders),
    mode,
    destination: taskPath(artifact.RelativeDest || otherwise, context),
    scratch,
    ...(owner && { owner }),
  };
}
