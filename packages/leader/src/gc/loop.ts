import { Alarm } from "@steppe/concurrency";
import { AclNames, ChangeAcl } from "@steppe/proto";
import { type Cutoffs, findGarbage, type Garbage, noGarbage } from "./decide.ts";
import { GC_SETTINGS, type GcDeps, type GcSettings, type TokenGcSettings } from "./deps.ts";

/** Periodically deletes garbage. One instance lasts as long as its server, so elections do not restart the interval. */
export class GarbageCollector {
  readonly #deps: GcDeps;
  readonly #settings: GcSettings;
  #dueMs: number;

  constructor(deps: GcDeps, settings: GcSettings) {
    this.#deps = deps;
    this.#settings = settings;
    this.#dueMs = deps.clock.monotonicMs() + settings.intervalMs;
  }

  /** Runs for one leadership term, until the signal aborts. An interrupted collection is still due in the next term. */
  async run(term: number, signal: AbortSignal): Promise<void> {
    const [deps, settings] = [this.#deps, this.#settings];
    const { clock, logger } = deps;
    while (!signal.aborted) {
      await new Alarm().wait(clock, this.#dueMs - clock.monotonicMs(), signal);
      if (signal.aborted || clock.monotonicMs() < this.#dueMs) continue;
      try {
        await collectTokens(deps, settings.tokens, signal);
        await collect(term, deps, cutoffsAt(clock.wallNs(), settings), signal);
      } catch (error) {
        if (!signal.aborted) logger.warn({ err: error }, "garbage collection failed; trying again");
      }
      if (!signal.aborted) this.#dueMs = clock.monotonicMs() + settings.intervalMs;
    }
  }
}

export function cutoffsAt(nowNs: number, settings: GcSettings): Cutoffs {
  const before = (ms: number) => nowNs - ms * 1e6;
  return {
    jobs: before(settings.jobMs),
    evaluations: before(settings.evaluationMs),
    batchEvaluations: before(settings.batchEvaluationMs),
    deployments: before(settings.deploymentMs),
    nodes: before(settings.nodeMs),
  };
}

/** A collection that a user has forced: deletes every object that has ended, regardless of age. */
export async function collectEverything(deps: GcDeps, signal: AbortSignal, tokens?: TokenGcSettings): Promise<number> {
  const cutoffs = cutoffsAt(Number.POSITIVE_INFINITY, GC_SETTINGS);
  const index = await collectTokens(deps, tokens && { ...tokens, thresholdMs: 0 }, signal);
  return (await collect(0, deps, cutoffs, signal)) || index;
}

/** Deletes expired ACL tokens. Resolves with the log index of the last write, or 0 if there was nothing to delete. */
async function collectTokens(
  { clock, view, propose }: GcDeps,
  settings: TokenGcSettings | undefined,
  signal: AbortSignal,
): Promise<number> {
  if (settings === undefined) return 0;
  const now = clock.wallNs();
  const cutoff = now - settings.thresholdMs * 1e6;
  // After a step of the region's time, tokens wait out the threshold anew: if the step was wrong, they work again.
  const tokens = [...(cutoff >= (view.timeStep?.Time ?? 0) ? view.acl.tokens.values() : [])]
    .filter((it) => (it.ExpirationTime ?? Infinity) <= cutoff && (settings.includesGlobal || !it.Global))
    .map((it) => it.AccessorID);
  const oneTime = [...view.acl.oneTimeTokens.values()]
    .filter((it) => it.ExpiresAt <= now)
    .map((it) => it.OneTimeSecretID);
  let index = 0;
  while (tokens.length + oneTime.length > 0) {
    const Remove = AclNames.create({ Tokens: tokens.splice(-BATCH_MAX), OneTimeTokens: oneTime.splice(-BATCH_MAX) });
    const value = ChangeAcl.create({ Remove, Copied: true });
    index = (await propose({ $case: "ChangeAcl", value }, { signal })).Index;
  }
  return index;
}

/**
 * Deletes the garbage, and resolves with the log index of the last write, or 0 if there was none. Commands stay well
 * under the log's size limit. The scan yields regularly, so that a million evaluations cannot delay the renewal of the
 * leader's lease.
 */
async function collect(term: number, deps: GcDeps, cutoffs: Cutoffs, signal: AbortSignal): Promise<number> {
  const { clock, view, logger } = deps;
  let gathered = noGarbage();
  let index = 0;
  let removed = 0;
  const write = async () => {
    if (sizeOf(gathered) === 0) return;
    const batch = gathered;
    gathered = noGarbage();
    for (const value of split(batch)) {
      const outcome = await deps.propose({ $case: "CollectGarbage", value: { ...value, Term: term } }, { signal });
      if (outcome.Refusal !== undefined) throw new Error(outcome.Refusal.Message);
      index = outcome.Index;
      removed += outcome.Removed;
    }
  };
  let steps = 0;
  for (const found of findGarbage(view, cutoffs)) {
    if (signal.aborted) return index;
    add(gathered, found);
    if (sizeOf(gathered) >= BATCH_MAX) await write();
    steps += 1;
    if (steps % SLICE === 0) await new Alarm().wait(clock, 0, signal);
  }
  await write();
  if (removed > 0) logger.info({ removed }, "garbage collection complete");
  return index;
}

const LISTS = ["Jobs", "EvalIDs", "AllocIDs", "DeploymentIDs", "NodeIDs"] as const;

function add(to: Garbage, from: Garbage): void {
  to.Jobs.push(...from.Jobs);
  for (const list of LISTS) if (list !== "Jobs") for (const id of from[list]) to[list].push(id);
}

function sizeOf(garbage: Garbage): number {
  return LISTS.reduce((sum, list) => sum + garbage[list].length, 0);
}

/** Splits the garbage into commands, because even a single job may have more garbage than fits into one command. */
function* split(garbage: Garbage): Generator<Garbage> {
  const longest = Math.max(...LISTS.map((list) => garbage[list].length));
  for (let at = 0; at < longest; at += BATCH_MAX) {
    const part = (list: (typeof LISTS)[number]) => garbage[list].slice(at, at + BATCH_MAX);
    yield {
      Jobs: garbage.Jobs.slice(at, at + BATCH_MAX),
      EvalIDs: part("EvalIDs") as string[],
      AllocIDs: part("AllocIDs") as string[],
      DeploymentIDs: part("DeploymentIDs") as string[],
      NodeIDs: part("NodeIDs") as string[],
    };
  }
}

/** The maximum IDs per list in one command. Four lists of 38-byte IDs take 300 kB; job names may be longer. */
const BATCH_MAX = 2_000;
/** How many jobs and nodes are scanned before the collector yields to the event loop. */
const SLICE = 500;
