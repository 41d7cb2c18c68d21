// A passing probe is not enough to begin: a fault that hits eu before the copy in us is up would fail a sound service.
import { setTimeout as sleep } from "node:timers/promises";
import { formatDuration, OPERATIONS } from "@steppe/cluster";
import { regionsOf } from "../schema/job.ts";
import { jobObstacle, type Obstacle } from "../target/job-readiness.ts";
import { regionNames } from "../target/layout.ts";
import type { RunContext } from "./context.ts";
import type { Prober } from "./prober.ts";

const POLL_MS = 200;
const TELL_EVERY_MS = 5_000;
/** How long an obstacle must persist to be taken as final. */
const PATIENCE_MS: Readonly<Record<Obstacle["severity"], number>> = { fatal: 3_000, pending: Infinity, minor: 20_000 };
/** Covers a task's default delays before a restart and before rescheduling. */
const SETTLE_TIMEOUT_MS = 60_000;

export class SteadyState {
  readonly #context: RunContext;
  readonly #probers: readonly Prober[];
  #acceptsMinor = false;
  #hasGivenUp = false;

  constructor(context: RunContext, probers: readonly Prober[]) {
    this.#context = context;
    this.#probers = probers;
  }

  /** Rejects with the reasons if jobs and probes do not come up. */
  async reach(): Promise<void> {
    const { plan, note } = this.#context;
    const left = await this.#wait(plan.readyTimeoutMs, PATIENCE_MS);
    const worst = worstOf(left);
    if (worst === "fatal") throw new Error(`the test cannot start:${listed(left)}`);
    if (worst === "pending") throw new Error(`not ready within ${formatDuration(plan.readyTimeoutMs)}:${listed(left)}`);
    this.#acceptsMinor = worst === "minor";
    if (this.#acceptsMinor) note(`The test started despite these problems:${listed(left)}`);
  }

  /** After a fault. A service that fails to recover once is not waited for again. */
  async regain(): Promise<void> {
    if (this.#hasGivenUp) return;
    const left = await this.#wait(SETTLE_TIMEOUT_MS, this.#acceptsMinor ? { minor: 0 } : {});
    this.#hasGivenUp = left.some(({ severity }) => severity !== "minor" || !this.#acceptsMinor);
    if (this.#hasGivenUp) {
      this.#context.note(
        `Jobs and probes did not fully recover within ${formatDuration(SETTLE_TIMEOUT_MS)}, so the run continued with the next fault:${listed(left)}`,
      );
    }
  }

  /** Resolves with the obstacles that remain. */
  async #wait(timeoutMs: number, patienceMs: Partial<typeof PATIENCE_MS>): Promise<Obstacle[]> {
    const { signal, tell } = this.#context;
    const begun = performance.now();
    let toldAt = begun;
    let phase = { worst: "", since: begun };
    for (;;) {
      const obstacles = await this.#look();
      signal.throwIfAborted();
      const [worst, now] = [worstOf(obstacles), performance.now()];
      if (worst === undefined || now - begun >= timeoutMs) return obstacles;
      if (worst !== phase.worst) phase = { worst, since: now };
      if (now - phase.since >= (patienceMs[worst] ?? Infinity)) return obstacles;
      if (now - toldAt >= TELL_EVERY_MS) {
        tell(`Waiting for ${obstacles[0]?.text.replace(/(\n.*)*\n +/, "; ")}`);
        toldAt = now;
      }
      await sleep(POLL_MS, undefined, { signal });
    }
  }

  /** Jobs first: once their services are registered, the probes see every instance. */
  async #look(): Promise<Obstacle[]> {
    const { target, plan } = this.#context;
    const isInService = (region: string): boolean =>
      !target.faults.some(
        ({ operation, parts }) => OPERATIONS[operation.kind].scope === "region" && parts[0]?.startsWith(`${region}/`),
      );
    const ofJobs = await Promise.all(
      plan.jobs.flatMap((job) =>
        regionsOf(job, regionNames(target))
          .filter(isInService)
          .map((region) => jobObstacle(target, job, region)),
      ),
    );
    return [...ofJobs, ...(await Promise.all(this.#probers.map(probeObstacle)))].filter((it) => it !== undefined);
  }
}

async function probeObstacle(prober: Prober): Promise<Obstacle | undefined> {
  const { ok, detail = "" } = await prober.attempt();
  // By these codes the shell says that it cannot find or execute a command.
  if (!ok)
    return {
      severity: /^exit code 12[67]\b/.test(detail) ? "fatal" : "pending",
      text: `probe ${prober.probe.name}: ${detail}`,
    };
  const every = await prober.everyInstance();
  return every.ok ? undefined : { severity: "minor", text: `an instance of ${prober.probe.name}: ${every.detail}` };
}

function worstOf(obstacles: readonly Obstacle[]): Obstacle["severity"] | undefined {
  return (["fatal", "pending", "minor"] as const).find((it) => obstacles.some(({ severity }) => severity === it));
}

function listed(obstacles: readonly Obstacle[]): string {
  return obstacles.map(({ text }) => `\n  ${text}`).join("");
}
