// Asks other regions how far their rollouts are, and keeps track of how long they have been silent.
import { type Job, QueryOptions, type RolloutProgress } from "@steppe/proto";
import { type JobKey, type JobView, jobKey } from "@steppe/state";
import type { Part } from "./decide.ts";
import type { RolloutNeeds } from "./needs.ts";

const ASK_TIMEOUT_MS = 2_000;

export type Progress = Pick<RolloutProgress, "Rollout" | "Status" | "Idle">;

/** One call covers all the jobs. Undefined if the region does not answer. */
export async function askProgress(
  { route, logger }: Pick<RolloutNeeds, "route" | "logger">,
  Region: string,
  [first, ...rest]: readonly Pick<JobView, "job" | "key">[],
  signal: AbortSignal,
): Promise<ReadonlyMap<JobKey, Progress> | undefined> {
  if (first === undefined) return new Map();
  const ask = async ({ Namespace, ID }: Job, Others: JobKey[]) => {
    const request = { Query: QueryOptions.create({ Region, Namespace }), JobID: ID, Others };
    const answer = await route(Region).jobs.rollout(request, { signal, timeoutMs: ASK_TIMEOUT_MS });
    return { ...answer, Key: jobKey(Namespace, ID) };
  };
  try {
    const keys = rest.map(({ key }) => key);
    const { Others, ...answer } = await ask(first.job, keys);
    // An older version answers for one job at a time.
    const others = Others.length > 0 ? Others : await Promise.all(rest.map(({ job }) => ask(job, [])));
    return new Map([answer, ...others].map((it) => [it.Key, it]));
  } catch (err) {
    if (!signal.aborted) logger.debug({ err, region: Region }, "a region of a rollout did not answer");
    return undefined;
  }
}

/** Since when something is missing, by region. */
export class Absences {
  readonly #since: Map<string, number> = new Map();
  readonly #awayMs: number;
  readonly #nowMs: () => number;

  constructor(awayMs: number, nowMs: () => number) {
    this.#awayMs = awayMs;
    this.#nowMs = nowMs;
  }

  /** For a while it may come back at any moment. */
  at(name: string): Part {
    const since = this.#since.get(name) ?? this.#nowMs();
    this.#since.set(name, since);
    return this.#nowMs() - since >= this.#awayMs ? "away" : "waiting";
  }

  end(name: string): void {
    this.#since.delete(name);
  }
}
