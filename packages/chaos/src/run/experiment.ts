// One run, from submitting its jobs to its verdict. Whatever goes wrong, it ends with a result and no writer or client left.
//
// The run validates and submits its jobs, and waits for a steady state. It then plays the steps while probes, workloads
// and test writers run. Afterwards it undoes the remaining faults, waits for the jobs, and checks the ledger. Last come
// the steps at the `end`, the wait for the probes and workloads to recover, and the checks at the `end`.
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { isRead } from "@steppe/checkers";
import { formatDuration } from "@steppe/cluster";
import { messageOf } from "@steppe/model/text";
import { notesOnEffort } from "../expectations/effort.ts";
import { judgeRestarts, notesOnRestarts } from "../expectations/restarts.ts";
import { type Decision, decideRun } from "../expectations/verdict.ts";
import { judgeWorkload, type WorkloadJudgement, workloadResult } from "../expectations/workloads.ts";
import { judgeWrites } from "../expectations/writes.ts";
import type { SavedHistory } from "../history/history-file.ts";
import { printable } from "../report/markup.ts";
import type { ReportOptions } from "../report/write-report.ts";
import { formatScenario } from "../scenario/format.ts";
import type { Plan } from "../scenario/plan.ts";
import {
  type ChaosResult,
  type ExpectationResult,
  effectMsOf,
  unchecked,
  type WriteSummary,
} from "../schema/result.ts";
import { type Allocation, Inventory } from "../target/inventory.ts";
import { Programs } from "../target/programs.ts";
import { Services } from "../target/services.ts";
import { type ChaosTarget, regionNames } from "../target/target.ts";
import { unlessAborted } from "../workloads/attempt.ts";
import type { ClientContext } from "../workloads/context.ts";
import { Prober } from "../workloads/prober.ts";
import { WorkloadRunner } from "../workloads/workload-runner.ts";
import { ContainerWatcher } from "./container-watcher.ts";
import type { RunContext } from "./context.ts";
import { judgeHits } from "./hits.ts";
import { judgeComposeServices, judgeJobs } from "./job-recovery.ts";
import { submitJobs } from "./jobs.ts";
import { recordJobs, rejectRollbacks } from "./leftovers.ts";
import { Monitor } from "./monitor.ts";
import { guardingPorts, movedPorts } from "./moved-ports.ts";
import {
  notesOnKinds,
  notesOnNames,
  notesOnOtherJobs,
  notesOnPlan,
  notesOnReplacements,
  notesOnUnchecked,
  notesOnWrites,
} from "./notes.ts";
import { notesOnSparedProbes } from "./spared-probes.ts";
import { TaskWatcher } from "./task-watcher.ts";
import { Timeline } from "./timeline.ts";
import { PACES, type TrialObserver } from "./trial.ts";
import { historyOf, notesOnWorkload } from "./workloads.ts";

/** The options that control a run while it is in progress. */
export interface ExperimentOptions {
  /** Ends the run early, with the verdict `interrupted` unless an expectation is already violated. */
  readonly signal?: AbortSignal | undefined;
  /** Called with each line of progress. */
  readonly onProgress?: ((line: string) => void) | undefined;
  /** Set this if the cluster is closed after the run: an interrupted run then does not undo its faults. */
  readonly isDisposable?: boolean | undefined;
}

export interface TrialOptions extends ExperimentOptions {
  /** Makes the run a trial of a search. */
  readonly observer?: TrialObserver | undefined;
}

/** What a run has gathered besides its timeline and its workloads. */
interface Observed {
  /** As of the end of the test. */
  readonly seen: ReturnType<Timeline["observations"]> & Pick<ChaosResult, "startedAt">;
  readonly ledger: WriteSummary | undefined;
  readonly ofJobs: readonly ExpectationResult[];
  /** The allocations that ran when the test began, and those after it. */
  readonly running: readonly Allocation[];
  readonly remaining: readonly Allocation[];
}

/** How long to wait for regions that were just restarted, before their writes count as unchecked. */
const LEDGER_TIMEOUT_MS = 20_000;
const LEDGER_POLL_MS = 500;

export class Experiment {
  /** Set by `run`, if the plan has workloads. */
  history: SavedHistory | undefined;
  readonly #context: RunContext;
  readonly #interrupt: AbortSignal;
  readonly #isDisposable: boolean;
  readonly #observer: TrialObserver | undefined;
  readonly #over = new AbortController();
  readonly #refused = new AbortController();
  readonly #closed = new AbortController();
  readonly #errors: string[] = [];
  readonly #notes: string[] = [];
  #tasks: TaskWatcher | undefined;
  #containers: ContainerWatcher | undefined;
  #lost: ReportOptions["lost"];
  #start: { readonly time: string; readonly clockMs: number } | undefined;

  constructor(target: ChaosTarget, plan: Plan, { signal, onProgress, isDisposable = false, observer }: TrialOptions) {
    this.#observer = observer;
    this.#interrupt = signal ?? new AbortController().signal;
    this.#isDisposable = isDisposable;
    const elapsedMs = (): number => (this.#start === undefined ? 0 : performance.now() - this.#start.clockMs);
    const now = (): number => Math.round(elapsedMs());
    // Clients outlast the timed phase, for the final reads and the checks at the end.
    const clients = AbortSignal.any([this.#interrupt, this.#refused.signal, this.#closed.signal]);
    const context: ClientContext = {
      target,
      regions: regionNames(target.parts),
      programs: new Programs(target, (reason) => this.#refuse(`a command was refused: ${reason}`)),
      services: new Services(target, plan.jobs, clients),
      signal: clients,
      now,
      exactNow: () => Math.round(elapsedMs() * 1000) / 1000,
      log: (text) =>
        onProgress?.(
          printable(this.#start === undefined ? text : `${(now() / 1000).toFixed(1).padStart(6)}s  ${text}`),
        ),
    };
    this.#context = {
      ...context,
      plan,
      signal: AbortSignal.any([this.#interrupt, this.#refused.signal, this.#over.signal]),
      probers: plan.probes.map((probe) => new Prober(context, probe, plan.jobs)),
      workloads: plan.workloads.map((workload) => new WorkloadRunner(context, workload)),
      inventory: new Inventory(target),
      pace: observer?.pace ?? PACES.run,
      note: (text) => this.#notes.push(text),
    };
    setMaxListeners(Infinity, clients, this.#closed.signal, this.#context.signal);
  }

  async run(): Promise<ChaosResult> {
    const moved = await movedPorts(this.#context.target);
    return await guardingPorts(
      moved,
      (reason) => this.#refuse(reason),
      () => this.#run(),
    );
  }

  /** Ends the test at once, because the failure of a client that was refused must not count against the service. */
  #refuse(reason: string): void {
    if (!this.#refused.signal.aborted) this.#errors.push(reason);
    this.#refused.abort();
  }

  async #run(): Promise<ChaosResult> {
    const { workloads, programs, pace } = this.#context;
    const timeline = new Timeline(this.#context);
    const since = new Date().toISOString();
    const running = (await this.#guard(() => this.#prepare(timeline, since))) ?? [];
    const writing = this.#start && timeline.testWrites;
    writing?.start(pace.writePauseMs);
    if (writing && pace.logPollMs !== undefined) this.#tasks = new TaskWatcher(this.#context, this.#closed.signal);
    const monitor = writing && this.#observer && new Monitor(this.#context, timeline, this.#observer);
    const monitoring = monitor && this.#guard(() => monitor.run(this.#closed.signal));
    if (writing) await this.#guard(() => timeline.play());
    const seen = { startedAt: this.#start?.time ?? since, ...timeline.observations() };
    this.#over.abort();
    await Promise.all([this.#guard(async () => await writing?.stop()), this.#undoFaults(timeline)]);
    const [ledger, ofJobs] = await Promise.all([
      writing && this.#guard(() => unlessAborted(this.#interrupt, () => this.#checkLedger(since))),
      this.#judgeJobs(timeline),
    ]);
    await Promise.all(workloads.map((it) => this.#guard(() => it.stop())));
    if (this.#isOnCourse(timeline)) await this.#guard(() => timeline.finish(this.#interrupt));
    const remaining = workloads.length > 0 && this.#isOnCourse(timeline) && (await this.#guard(() => this.#running()));
    if (!this.#interrupt.aborted)
      await this.#guard(() => Promise.all([this.#tasks?.refresh(), this.#containers?.refresh()]));
    this.#closed.abort();
    await Promise.all([this.#guard(() => programs.close()), monitoring]);
    return await this.#conclude(timeline, { seen, ledger, ofJobs, running, remaining: remaining || [] });
  }

  async #conclude(timeline: Timeline, { seen, ledger, ofJobs, running, remaining }: Observed): Promise<ChaosResult> {
    const [{ workloads, target }, { plan }] = [this.#context, timeline];
    const judged = this.#judgeWorkloads(timeline, seen.durationMs);
    this.#lost = new Map(judged.map(({ history, lost }) => [history.name, lost]));
    const ofClients = [...judged.map(({ safety }) => safety), ...seen.expectations, ...timeline.checks];
    const ofWrites = judgeWrites(plan.expect, { ...seen, ledger });
    const ofRecovery = [
      ...judged.flatMap(({ recovery }) => recovery ?? []),
      ...(await timeline.probeRecoveries()),
      ...judgeRestarts(plan.expect, this.#containers, timeline.injector.records, this.#isOnCourse(timeline)),
    ];
    const ofHits = judgeHits(
      { ...this.#context, plan },
      timeline.isComplete ? timeline.injector.applied : undefined,
      running,
    );
    // A fault that lasted to the end of the test has no end in the result.
    const faults = timeline.injector.applied.map(([{ atMs }, it], n) => {
      const { undoMs, endMs, error } = seen.faults[n] ?? it;
      return { ...it, ...(atMs !== Infinity && { scheduledMs: atMs }), undoMs, endMs, error };
    });
    const skipped = faults.flatMap(({ text, error }) =>
      error === undefined ? [] : `could not apply "${text}": ${error}`,
    );
    const decideWith = (writes: readonly ExpectationResult[]) =>
      decideRun(
        { required: [...ofClients, ...ofRecovery], optional: [...ofJobs, ...writes], premises: ofHits, skipped },
        this.#errors,
        this.#interrupt.aborted,
      );
    const { verdict, error } = decideWith(ofWrites);
    // A run without jobs is about the user's services, unless its verdict rests on Steppe's own writes.
    const isAboutWrites =
      plan.jobs.length > 0 || (verdict !== "violated" && !isDeepStrictEqual(decideWith([]), decideWith(ofWrites)));
    const marked = ofWrites.map((it) =>
      isAboutWrites || it.status === "violated" ? it : { ...it, isIncidental: true as const },
    );
    const ofUnchecked = notesOnUnchecked(ledger);
    const isQuiet = !isAboutWrites && marked.every(({ isIncidental }) => isIncidental);
    const kinds = [...plan.steps.flatMap((it) => it.do?.kind ?? []), ...timeline.injector.kinds];
    const containers = this.#containers?.timelines;
    const applied = timeline.injector.applied.flatMap(([step, { error }]) => (error === undefined ? step : []));
    const notes = [
      ...this.#notes,
      ...ofUnchecked,
      ...notesOnRestarts(plan.expect, this.#containers),
      ...notesOnNames(this.#context, containers),
      ...notesOnSparedProbes(this.#context, timeline.isComplete ? applied : [], containers),
      ...workloads.flatMap(notesOnWorkload),
      ...notesOnReplacements(this.#context, running, remaining),
      ...notesOnOtherJobs(this.#context, running),
      ...notesOnKinds(plan.jobs.length + running.length + (target.composeServices?.length ?? 0) > 0 ? kinds : []),
      ...timeline.injector.disks.notes(verdict),
      ...notesOnWrites(ledger, ofWrites),
    ];
    const intervalsMs = new Map(workloads.map(({ workload, pacer }) => [workload.name, pacer.usualIntervalMs]));
    const activity = judged.map((it) =>
      workloadResult(it, intervalsMs.get(it.history.name) ?? 0, seen.durationMs, faults),
    );
    if (verdict === "passed") notes.push(...notesOnEffort([{ workloads: activity, faults }]));
    return {
      ...emptyResult(plan, { verdict, error }),
      ...seen,
      faults,
      expectations: [...ofClients, ...ofJobs, ...marked, ...ofRecovery, ...ofHits],
      ...(activity.length > 0 && { workloads: activity }),
      tasks: this.#tasks && [...(this.#containers?.tasks ?? []), ...this.#tasks.timelines(timeline.injector.applied)],
      ...(containers && { containers }),
      ledger,
      notes,
      ...(isQuiet && ofUnchecked.length > 0 && { incidentalNotes: ofUnchecked }),
    };
  }

  /** What a report has besides the result. */
  get attachments(): ReportOptions {
    const clientLogs = this.#context.workloads.flatMap(({ workload, placement }) =>
      placement.errorOutputs.map(([client, text]) => [`clients/${workload.name}/${client}.stderr`, text] as const),
    );
    const logSamples = this.#tasks?.logClock.samples;
    return { history: this.history, lost: this.#lost, logSamples, clientLogs: new Map(clientLogs) };
  }

  /** Whether the test has run to its end, and nothing has gone wrong since. */
  #isOnCourse({ isComplete }: Timeline): boolean {
    return isComplete && this.#errors.length === 0 && !this.#interrupt.aborted;
  }

  #judgeWorkloads(timeline: Timeline, durationMs: number): WorkloadJudgement[] {
    const { workloads: runners, log } = this.#context;
    if (runners.length === 0) return [];
    // The final reads end a workload, so a later error takes nothing from its history.
    const hasEnded = ({ history }: WorkloadRunner): boolean =>
      this.#isOnCourse(timeline) || history.some(({ call }) => call.final && isRead(call));
    const workloads = runners.map((it) => historyOf(it, hasEnded(it) ? durationMs : undefined));
    const faults = timeline.injector.records.flatMap((it) =>
      it.error === undefined
        ? {
            text: it.text,
            startMs: effectMsOf(it),
            injectionMs: effectMsOf(it) - (it.stoppedMs ?? it.startMs),
            endMs: it.endMs,
          }
        : [],
    );
    this.history = { workloads, faults };
    if (this.#start !== undefined)
      log(`checking ${workloads.reduce((sum, it) => sum + it.operations.length, 0)} operations`);
    const judged = workloads.map((it) => judgeWorkload(it, faults));
    if (this.#start !== undefined) return judged;
    // Replies that failed the warm-up point to a mistake in the client's commands, and do not accuse the service.
    return judged.map((it) => ({ ...it, safety: unchecked(it.safety, "the test did not begin") }));
  }

  /** Resolves with the allocations that run when the test begins. */
  async #prepare({ steadyState, injector }: Timeline, since: string): Promise<Allocation[]> {
    const { plan, target, regions, pace, signal, log, note } = this.#context;
    for (const text of notesOnPlan(this.#context)) note(text);
    await submitJobs(this.#context);
    const record = () => this.#isDisposable || recordJobs(this.#context);
    // Twice: the run may be killed while it waits, and a multiregion job may reach a region only meanwhile.
    await record();
    await unlessAborted(signal, () => this.#startContainers());
    await steadyState.reach().finally(record);
    await rejectRollbacks(this.#context, since);
    const running = await this.#running();
    // An installation seldom syncs its files, and a real disk would have had them for long.
    if (target.lossyDisks) for (const region of regions) await target.apply({ kind: "sync", target: region });
    if (target.composeServices?.length && (pace.logPollMs ?? plan.expect.maxRestarts) !== undefined)
      this.#containers = await ContainerWatcher.start({ ...this.#context, injector }, this.#closed.signal);
    log(`Ready. Testing for ${formatDuration(plan.durationMs)}`);
    this.#start = { time: new Date().toISOString(), clockMs: performance.now() };
    return running;
  }

  async #running(): Promise<Allocation[]> {
    const { regions, inventory } = this.#context;
    await inventory.refresh();
    return (await Promise.all(regions.map((it) => inventory.running(it)))).flat();
  }

  /** In advance, because pulling an image takes longer than a command may. */
  async #startContainers(): Promise<void> {
    const { plan, workloads, programs, target, log } = this.#context;
    const commands = [...plan.probes, ...plan.steps, ...plan.checks].filter((it) => it.command);
    if (commands.some((it) => !it.inside && programs.isInContainer(it)) || (target.containers && workloads.length > 0))
      log("Starting the containers of the clients");
    await Promise.all([
      ...commands.map((it) => programs.prepare(it)),
      ...workloads.map((it) => it.placement.prepare()),
    ]);
  }

  async #judgeJobs(timeline: Timeline): Promise<ExpectationResult[]> {
    const context = { ...this.#context, signal: this.#interrupt };
    const { startedWith, composeServices } = timeline.steadyState;
    const judge = async (isComplete: boolean): Promise<ExpectationResult[]> => {
      const ofJobs = judgeJobs(context, isComplete ? startedWith : undefined);
      return (await Promise.all([ofJobs, judgeComposeServices(context, composeServices, isComplete)])).flat();
    };
    return (this.#isOnCourse(timeline) && (await this.#guard(() => judge(true)))) || (await judge(false));
  }

  /** Faults are undone on a disposable cluster too, because a region must be up for its writes to be checked. */
  async #undoFaults({ injector }: Timeline): Promise<void> {
    for (const step of injector.undoOrder) {
      if (this.#interrupt.aborted && this.#isDisposable) return;
      injector.noticeChanges();
      await injector.undo(step).catch((error) => this.#errors.push(messageOf(error)));
    }
  }

  async #checkLedger(since: string): Promise<WriteSummary> {
    const { plan, target, now, log } = this.#context;
    if (plan.jobs.length > 0) log("checking the acknowledged writes to Steppe's own state");
    let ledger = await target.ledger.check({ since });
    for (const endMs = now() + LEDGER_TIMEOUT_MS; ledger.unchecked > 0 && now() < endMs; ) {
      await sleep(LEDGER_POLL_MS, undefined, { signal: this.#interrupt });
      ledger = await target.ledger.check({ since });
    }
    return ledger;
  }

  /** Records an error for the result instead of throwing it, so that the run still cleans up. */
  async #guard<T>(action: () => Promise<T>): Promise<T | undefined> {
    try {
      return await action();
    } catch (error) {
      if (!this.#interrupt.aborted && !this.#refused.signal.aborted) this.#errors.push(messageOf(error));
      return undefined;
    }
  }
}

/** The result of a run that `error` kept from beginning. */
export function unstartedResult(plan: Plan, error: unknown, { aborted }: AbortSignal): ChaosResult {
  return emptyResult(plan, decideRun({ required: [] }, aborted ? [] : [messageOf(error)], aborted));
}

function emptyResult(plan: Plan, { verdict, error }: Decision): ChaosResult {
  const head = { name: plan.name, verdict, error, startedAt: new Date().toISOString(), durationMs: 0, seed: plan.seed };
  const lists = { expectations: [], notes: [], faults: [], probes: [], regions: [], logs: [] };
  return { ...head, ...lists, scenario: formatScenario(plan) };
}
