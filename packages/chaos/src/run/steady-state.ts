// A passing probe is not enough to begin: a fault that hits eu before the job in us is up would fail a sound service.
// The run also waits for a task that keeps crashing, and until a singleton is registered in all its reachable regions.
import { setTimeout as sleep } from "node:timers/promises";
import { formatDuration, isSingleton, type JobSpec, liveCopyHints, OPERATIONS, regionsOf } from "@steppe/cluster";
import type { Prober } from "../workloads/prober.ts";
import { ComposeServices } from "./compose-services.ts";
import type { Problem, RunContext } from "./context.ts";
import { JOB_RECOVERY_MS } from "./job-recovery.ts";
import { jobProblem } from "./jobs.ts";
import { PendingRestarts } from "./pending-restarts.ts";
import { singletonProblem } from "./singleton.ts";
import { WarmUp } from "./warm-up.ts";

const POLL_MS = 200;
const LOG_EVERY_MS = 5_000;
/** How long a problem must persist to be taken as final. */
const PATIENCE_MS: Readonly<Record<Problem["severity"], number>> = { fatal: 3_000, pending: Infinity, minor: 20_000 };

export class SteadyState {
  /** The minor problems that the test began with. */
  startedWith: readonly Problem[] = [];
  readonly composeServices: ComposeServices;
  readonly #context: RunContext;
  #hasGivenUp = false;

  constructor(context: RunContext) {
    this.#context = context;
    this.composeServices = new ComposeServices(context.target);
  }

  /** Rejects with the reasons if jobs, probes and workloads do not come up. */
  async reach(): Promise<void> {
    const { target, plan, probers, workloads, note } = this.#context;
    const warmUps = workloads.map((it) => new WarmUp(this.#context, it));
    const restarts = new PendingRestarts(target);
    const left = await this.#wait(plan.readyTimeoutMs, PATIENCE_MS, async () => {
      const ofJobs = await this.#jobProblems();
      const ofRestarts = isUp(ofJobs)
        ? await allOf(plan.jobs.flatMap((job) => this.#regionsOf(job).map((it) => restarts.findProblem(job, it))))
        : [];
      const isFormed = isUp([...ofJobs, ...ofRestarts]);
      const ofClients = await allOf([...probers.map(probeProblem), ...warmUps.map((it) => it.findProblem(isFormed))]);
      const ofCompose = (await this.composeServices.record()).map((text): Problem => ({ severity: "minor", text }));
      return [...ofJobs, ...ofRestarts, ...ofClients, ...ofCompose];
    });
    const worst = worstOf(left);
    const reasons = [listed(left), ...liveCopyHints(target.composeServices ?? [])].join("\n");
    if (worst === "fatal") throw new Error(`the test cannot start:${reasons}`);
    if (worst === "pending") throw new Error(`not ready within ${formatDuration(plan.readyTimeoutMs)}:${reasons}`);
    for (const it of warmUps) it.finish();
    this.startedWith = left;
    if (left.length > 0) note(`The test started despite these problems:${reasons}`);
  }

  /** Waits for recovery from a fault. A service that fails to recover once is not waited for again. */
  async regain(): Promise<void> {
    if (this.#hasGivenUp) return;
    const acceptsMinor = this.startedWith.length > 0;
    const left = await this.#wait(JOB_RECOVERY_MS, acceptsMinor ? { minor: 0 } : {}, async () => [
      ...(await this.#jobProblems()),
      ...(await this.composeServices.problems()).map((text): Problem => ({ severity: "pending", text })),
      ...(await allOf(this.#context.probers.map(probeProblem))),
    ]);
    this.#hasGivenUp = left.some(({ severity }) => severity !== "minor" || !acceptsMinor);
    if (this.#hasGivenUp) {
      this.#context.note(
        `Jobs and probes did not fully recover within ${formatDuration(JOB_RECOVERY_MS)}, so the run continued with the next fault:${listed(left)}`,
      );
    }
  }

  /** Resolves with the problems that remain. */
  async #wait(
    timeoutMs: number,
    patienceMs: Partial<typeof PATIENCE_MS>,
    findProblems: () => Promise<Problem[]>,
  ): Promise<Problem[]> {
    const { signal, log } = this.#context;
    const begun = performance.now();
    let loggedAt = begun;
    let phase = { worst: "", since: begun };
    for (;;) {
      const problems = await findProblems();
      signal.throwIfAborted();
      const [worst, now] = [worstOf(problems), performance.now()];
      if (worst === undefined || now - begun >= timeoutMs) return problems;
      if (worst !== phase.worst) phase = { worst, since: now };
      if (now - phase.since >= (patienceMs[worst] ?? Infinity)) return problems;
      if (now - loggedAt >= LOG_EVERY_MS) {
        log(`Waiting for ${problems[0]?.text.replace(/(\n.*)*\n +/, "; ")}`);
        loggedAt = now;
      }
      await sleep(POLL_MS, undefined, { signal });
    }
  }

  /** Comes before the probes: once the jobs' services are registered, the probes see every instance. */
  #jobProblems(): Promise<Problem[]> {
    const { target, plan } = this.#context;
    return allOf(
      plan.jobs.flatMap((job) =>
        isSingleton(job)
          ? singletonProblem(this.#context, job)
          : this.#regionsOf(job).map((region) => jobProblem(target, job, region)),
      ),
    );
  }

  /** Without those that are drained. */
  #regionsOf(job: JobSpec): string[] {
    const { target, regions } = this.#context;
    const isDrained = (region: string): boolean =>
      target.faults.some(
        ({ operation, parts }) => OPERATIONS[operation.kind].scope === "region" && parts[0]?.startsWith(`${region}/`),
      );
    return regionsOf(job, regions).filter((it) => !isDrained(it));
  }
}

async function allOf(found: readonly Promise<Problem | undefined>[]): Promise<Problem[]> {
  return (await Promise.all(found)).filter((it) => it !== undefined);
}

function isUp(problems: readonly Problem[]): boolean {
  return problems.every(({ severity }) => severity === "minor");
}

async function probeProblem(prober: Prober): Promise<Problem | undefined> {
  const { probe } = prober;
  const { ok, detail = "", isPermanent } = await prober.attempt();
  const severity = isPermanent ? "fatal" : "pending";
  if (!ok) return { severity, text: `probe ${probe.name}: ${detail}` };
  const all = await prober.attemptAll();
  return all.ok ? undefined : { severity: "minor", text: `an instance of ${probe.name}: ${all.detail}` };
}

function worstOf(problems: readonly Problem[]): Problem["severity"] | undefined {
  return (["fatal", "pending", "minor"] as const).find((it) => problems.some(({ severity }) => severity === it));
}

function listed(problems: readonly Problem[]): string {
  return problems.map(({ text }) => `\n  ${text}`).join("");
}
