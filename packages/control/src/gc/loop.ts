import { AclNames, ChangeAcl } from "@steppe/proto";
import { logSupports } from "@steppe/state";
import { Alarm } from "../alarm.ts";
import { type Cutoffs, findGarbage, type Garbage, noGarbage } from "./decide.ts";
import type { GcDeps, GcSettings, TokenGcSettings } from "./deps.ts";

/** Takes away what nothing needs any more. It lives as long as its server, so that no election restarts the interval. */
export class GarbageCollector {
  readonly #deps: GcDeps;
  readonly #settings: GcSettings;
  #dueMs: number;

  constructor(deps: GcDeps, settings: GcSettings) {
    this.#deps = deps;
    this.#settings = settings;
    this.#dueMs = deps.clock.monotonicMs() + settings.intervalMs;
  }

  /** For one term, until the signal aborts. A round that is cut short stays due. */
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

function cutoffsAt(nowNs: number, settings: GcSettings): Cutoffs {
  const before = (ms: number) => nowNs - ms * 1e6;
  return {
    jobs: before(settings.jobMs),
    evaluations: before(settings.evaluationMs),
    batchEvaluations: before(settings.batchEvaluationMs),
    deployments: before(settings.deploymentMs),
    nodes: before(settings.nodeMs),
  };
}

/** Everything that has ended is old enough: what a user who asks for it wants gone. */
export async function collectEverything(deps: GcDeps, signal: AbortSignal, tokens?: TokenGcSettings): Promise<number> {
  const now = Number.POSITIVE_INFINITY;
  const cutoffs = { jobs: now, evaluations: now, batchEvaluations: now, deployments: now, nodes: now };
  const index = await collectTokens(deps, tokens && { ...tokens, thresholdMs: 0 }, signal);
  return (await collect(0, deps, cutoffs, signal)) || index;
}

/** Resolves with the log index at the end, 0 when there was nothing to do. */
async function collectTokens(
  { clock, view, propose }: GcDeps,
  settings: TokenGcSettings | undefined,
  signal: AbortSignal,
): Promise<number> {
  if (settings === undefined) return 0;
  const now = clock.wallNs();
  const cutoff = now - settings.thresholdMs * 1e6;
  const tokens = [...view.acl.tokens.values()]
    .filter((it) => (it.ExpirationTime ?? Infinity) <= cutoff && (settings.includesGlobal || !it.Global))
    .map((it) => it.AccessorID);
  const oneTime = [...view.acl.oneTimeTokens.values()]
    .filter((it) => it.ExpiresAt <= now && logSupports(view.logVersion, "oneTimeTokenGc"))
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
 * Resolves with the log index at the end, 0 when there was nothing to do. Written in commands well under the log's
 * limit, and walked in slices: a pass over a million evaluations must not hold up the lease.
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

/** One job may have more than a command holds. */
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

/** Names in one command. Four lists of them, at 38 bytes each, are 300 kB; jobs' names may be longer. */
const BATCH_MAX = 2_000;
/** Jobs, deployments and nodes that are looked at in a row. */
const SLICE = 500;
