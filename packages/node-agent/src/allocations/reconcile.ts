// Applies the servers' list of this node's allocations to the runners. `assignments.ts` decides the changes.
import type { AssignedAllocation, Job, NodeAllocations } from "@steppe/proto";
import { interruptedEnd } from "../alloc/hooks/interrupted.ts";
import type { AllocRunner } from "../alloc/runner.ts";
import { type Changes, decideChanges, type LocalAllocation, unseenEnd } from "./assignments.ts";
import type { GarbageCollector } from "./gc.ts";
import { JobCache } from "./job-cache.ts";
import type { AllocationsDeps } from "./runners.ts";

export class Reconciler {
  readonly #gc: GarbageCollector;
  readonly #deps: AllocationsDeps;
  readonly #jobs = new JobCache();

  constructor(gc: GarbageCollector, deps: AllocationsDeps) {
    this.#gc = gc;
    this.#deps = deps;
  }

  async apply(message: NodeAllocations, isAfterDataLoss: boolean): Promise<void> {
    const { runners, outbox, clock, signal } = this.#deps;
    if (signal.aborted) return;
    this.#jobs.take(message);
    const decided = decideChanges(message, new Map(runners.all.map((it) => [it.id, summarize(it)])));
    const changes = isAfterDataLoss && message.Full ? this.#sparingSurvivors(decided) : decided;
    for (const id of message.HurriedIDs) runners.get(id)?.skipShutdownDelays();
    for (const id of changes.wantedAgain) runners.get(id)?.hooks.interrupted.markWantedAgain();
    await this.#each(changes.forget, (id) => void this.#gc.forget(id));
    await this.#each(changes.unlisted, (id) => runners.stop(id));
    await this.#each(changes.stop, (it) => this.#stop(it));
    await this.#each(changes.unseen, (it) => this.#endUnseen(it));
    await this.#each(changes.update, (it) => runners.get(it.ID)?.update(it, this.#jobOf(it)));
    await this.#each(changes.start, (it) => {
      if (!this.#gc.hasCollected(it.ID)) this.#start(it);
      // A snapshot restore has discarded the allocation's end, so the servers would count it as running forever.
      else if (message.Full && !outbox.has(it.ID)) outbox.add(interruptedEnd(it, this.#jobOf(it), clock.wallNs()));
    });
    for (const runner of changes.report.flatMap((id) => runners.get(id) ?? [])) outbox.add(runner.currentUpdate());
    if (message.Full && !signal.aborted) for (const runner of runners.all) runner.confirm();
  }

  #start(assigned: AssignedAllocation): void {
    const { runners } = this.#deps;
    if (runners.create(assigned, this.#jobOf(assigned)) !== undefined) runners.start(assigned.ID);
  }

  #stop(assigned: AssignedAllocation): void {
    const runner = this.#deps.runners.get(assigned.ID);
    runner?.update(assigned, runner.job);
  }

  /**
   * The final report lets a replacement start, and releases a singleton's lease. So a runner first waits for the
   * previous allocation, and for any task of a previous agent process.
   */
  #endUnseen(assigned: AssignedAllocation): void {
    const isInChain = assigned.PreviousAllocation !== "" && assigned.ClientStatus === "pending";
    if ((assigned.Singleton || isInChain) && !this.#gc.hasCollected(assigned.ID)) {
      this.#start(assigned);
      this.#stop(assigned);
    } else this.#deps.outbox.add(unseenEnd(assigned.ID));
  }

  /** Keeps running tasks and all files when the servers have lost their data: a restored snapshot may list them again. */
  #sparingSurvivors(changes: Changes): Changes {
    const missing = [...changes.forget, ...changes.unlisted];
    return { ...changes, forget: [], unlisted: missing.filter((id) => this.#deps.runners.get(id)?.diedWithMachine) };
  }

  /** Handles one item per turn of the event loop, so that a server in the same process stays responsive. */
  async #each<T>(items: readonly T[], act: (item: T) => void): Promise<void> {
    const { clock, signal } = this.#deps;
    for (const item of items) {
      if (signal.aborted) return;
      act(item);
      await new Promise<void>((next) => (clock.afterTurn === undefined ? next() : clock.afterTurn(next)));
    }
  }

  #jobOf(assigned: AssignedAllocation): Job {
    const known = this.#jobs.find(assigned) ?? this.#deps.runners.get(assigned.ID)?.job;
    if (known !== undefined && known.Version === assigned.JobVersion) return known;
    throw new Error(`the server did not send version ${assigned.JobVersion} of job ${assigned.JobID}`);
  }
}

function summarize({ id, assigned, terminal, clientStatus, hooks }: AllocRunner): LocalAllocation {
  const { failingChecks } = hooks.services;
  const wasStopRequested = assigned.DesiredStatus !== "run";
  return { id, index: assigned.AllocModifyIndex, terminal, clientStatus, failingChecks, wasStopRequested };
}
