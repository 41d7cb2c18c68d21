import { Alarm, RETRY_MS } from "@steppe/concurrency";
import type { Command, DeploymentAdvance, Evaluation } from "@steppe/proto";
import type { AppliedEntry } from "@steppe/server";
import { type Decision, decideDeployment, dueAtNs, seenIndexOf, takeCensus } from "./decide.ts";
import type { DeploymentDeps } from "./deps.ts";

/**
 * Watches the active deployments during one leadership term.
 *
 * 1. Every action follows from the state alone, so a change of leader loses nothing.
 * 2. A deployment is checked when it or one of its allocations changes, and at its deadline. After a write, changes
 *    are batched for 250 ms, or longer if checks are slow, and each batch creates at most one evaluation per job.
 * 3. A failed write is retried after a delay, if it is still needed.
 */
export class DeploymentWatcher {
  readonly #term: number;
  readonly #deps: DeploymentDeps;
  readonly #signal: AbortSignal;
  readonly #alarm: Alarm = new Alarm();
  readonly #changed: Set<string> = new Set();
  /** How long the last check of the changed deployments took, excluding its writes. */
  #lookedMs = 0;
  #wroteAtMs = Number.NEGATIVE_INFINITY;
  /** Progress deadlines in Unix nanoseconds, by deployment ID. */
  readonly #due: Map<string, number> = new Map();

  constructor(term: number, deps: DeploymentDeps, signal: AbortSignal) {
    this.#term = term;
    this.#deps = deps;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    const { view, clock, onApplied } = this.#deps;
    const unsubscribe = onApplied((applied) => this.#follow(applied));
    for (const [id, { active }] of view.deployments.byId) if (active) this.#changed.add(id);
    while (!this.#signal.aborted) {
      if (this.#changed.size > 0) {
        const gatherMs = this.#wroteAtMs + GATHER_MS - clock.monotonicMs();
        await new Alarm().wait(clock, Math.max(GATHER_MS_MIN, gatherMs, this.#lookedMs * REST), this.#signal);
        await this.#look(this.#takeChanged());
      } else {
        let nextNs = Number.POSITIVE_INFINITY;
        for (const atNs of this.#due.values()) nextNs = Math.min(nextNs, atNs);
        await this.#alarm.wait(clock, (nextNs - clock.wallNs()) / 1e6, this.#signal);
      }
      const nowNs = clock.wallNs();
      for (const [id, atNs] of this.#due) if (atNs <= nowNs) this.#changed.add(id);
    }
    unsubscribe();
  }

  #follow({ changes }: AppliedEntry): void {
    for (const id of changes.deployments.keys()) this.#changed.add(id);
    for (const { DeploymentID } of changes.allocations) if (DeploymentID !== "") this.#changed.add(DeploymentID);
    if (this.#changed.size > 0) this.#alarm.ring();
  }

  #takeChanged(): string[] {
    const changed = [...this.#changed];
    this.#changed.clear();
    return changed;
  }

  async #look(ids: readonly string[]): Promise<void> {
    const writes: Promise<void>[] = [];
    const advances: DeploymentAdvance[] = [];
    const beganMs = this.#deps.clock.monotonicMs();
    for (const id of this.#signal.aborted ? [] : ids) {
      const decision = this.#decide(id);
      if (decision.kind === "advance") advances.push({ DeploymentID: id, ReplaceAllocIDs: [...decision.replace] });
      else if (decision.kind !== "wait") writes.push(this.#write([id], this.#commandOf(id, decision)));
    }
    this.#lookedMs = this.#deps.clock.monotonicMs() - beganMs;
    for (let at = 0; at < advances.length; at += ADVANCES_MAX) {
      const Advances = advances.slice(at, at + ADVANCES_MAX);
      const command = { $case: "AdvanceDeployments", value: { Term: this.#term, Advances } } as const;
      writes.push(
        this.#write(
          Advances.map(({ DeploymentID }) => DeploymentID),
          command,
        ),
      );
    }
    await Promise.all(writes);
    if (writes.length > 0) this.#wroteAtMs = this.#deps.clock.monotonicMs();
  }

  #decide(id: string): Decision {
    const { view, clock } = this.#deps;
    const entry = view.deployments.get(id);
    this.#due.delete(id);
    if (entry === undefined || !entry.active) return { kind: "wait" };
    const { Namespace, JobID } = entry.deployment;
    const ofJob = view.jobs.get(Namespace, JobID);
    if (ofJob === undefined) return { kind: "wait" };
    const seenIndex = seenIndexOf(this.#evaluationsOf(Namespace, JobID));
    const census = takeCensus(entry);
    const decision = decideDeployment(entry, ofJob.job, ofJob.liveAllocations, seenIndex, clock.wallNs(), census);
    const dueNs = dueAtNs(entry, census);
    if (decision.kind === "wait" && Number.isFinite(dueNs)) this.#due.set(id, dueNs);
    return decision;
  }

  *#evaluationsOf(namespace: string, jobId: string): Generator<Evaluation> {
    const { evaluations } = this.#deps.view;
    for (const id of evaluations.ofJob(namespace, jobId)?.ids ?? []) {
      const evaluation = evaluations.get(id);
      if (evaluation !== undefined) yield evaluation;
    }
  }

  #commandOf(DeploymentID: string, decision: Decision & { kind: "fail" | "promote" }): NonNullable<Command["Kind"]> {
    const Term = this.#term;
    if (decision.kind === "promote") {
      return { $case: "PromoteDeployment", value: { Term, DeploymentID, All: true, Groups: [] } };
    }
    const { description: StatusDescription, rollback: Rollback } = decision;
    return { $case: "FailDeployment", value: { Term, DeploymentID, StatusDescription, Rollback } };
  }

  /** Never rejects. If the command fails or is refused, the deployments are checked again after a delay. */
  async #write(ids: readonly string[], command: NonNullable<Command["Kind"]>): Promise<void> {
    const { clock, logger, propose } = this.#deps;
    try {
      const { Refusal } = await propose(command, { signal: this.#signal });
      // Check these deployments again, to find their next deadlines.
      for (const id of ids) this.#changed.add(id);
      if (Refusal === undefined) return;
      logger.debug({ deployment: ids[0], step: command.$case, reason: Refusal.Message }, "deployment not written");
    } catch (error) {
      if (this.#signal.aborted) return;
      logger.warn({ err: error, deployment: ids[0] }, "deployment update failed; trying again");
    }
    await new Alarm().wait(clock, RETRY_MS, this.#signal);
    for (const id of ids) this.#changed.add(id);
  }
}

/** How long changes are batched after a write. Limits a deploying job to four evaluations per second, as in Nomad. */
const GATHER_MS = 250;
const GATHER_MS_MIN = 10;
/** The watcher waits this many times as long as its last check took, so huge deployments use at most 5% of the time. */
const REST = 20;
/** The maximum number of deployments in one AdvanceDeployments command. */
const ADVANCES_MAX = 500;
