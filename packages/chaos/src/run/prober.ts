import { limitsOf, measureProbe } from "../expectations/probes.ts";
import type { PlannedProbe } from "../scenario/probes.ts";
import type { ProbeResult, ProbeSample } from "../schema/result.ts";
import type { ProbeLimits } from "../schema/scenario.ts";
import { regionNames } from "../target/layout.ts";
import { type ChaosTarget, runningServers } from "../target/target.ts";
import { type Attempt, attemptWithin, callFunction, getUrl, type Outcome, runCommand } from "../workloads/attempt.ts";
import { ServiceProbe } from "../workloads/service.ts";
import type { RunContext } from "./context.ts";

/** Requests overlap, so that one that hangs does not hide a recovery. A server takes only so many connections. */
const OVERLAP_MAX = 20;

/** Runs one probe and keeps its samples. */
export class Prober {
  readonly probe: PlannedProbe;
  readonly limits: ProbeLimits;
  readonly #context: RunContext;
  readonly #service: ServiceProbe | undefined;
  readonly #samples: ProbeSample[] = [];
  readonly #pending = new Set<Promise<unknown>>();
  /** The user's own code need not be safe to run twice at once. */
  readonly #overlapMax: number;
  #newest: ProbeSample | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isRecording = false;

  constructor(context: RunContext, probe: PlannedProbe) {
    this.probe = probe;
    this.limits = limitsOf(probe, context.plan);
    this.#context = context;
    this.#service =
      probe.service === undefined ? undefined : new ServiceProbe(context.target, probe, context.plan.jobs);
    this.#overlapMax = (probe.command ?? probe.run) === undefined ? OVERLAP_MAX : 1;
  }

  get isPassing(): boolean {
    return this.#newest?.ok ?? true;
  }

  start(): void {
    const tick = (): void => {
      if (this.#pending.size < this.#overlapMax) void this.attempt();
    };
    this.#isRecording = true;
    this.#timer = setInterval(tick, this.probe.intervalMs);
    tick();
  }

  /** Waits for attempts under way: one that hangs at the end counts. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
  }

  async attempt(): Promise<Outcome> {
    while (this.#pending.size >= this.#overlapMax) await Promise.race(this.#pending);
    const sampled = this.#sample().finally(() => this.#pending.delete(sampled));
    this.#pending.add(sampled);
    return await sampled;
  }

  /** Stricter than the probe, for which one instance of a service is enough. */
  everyInstance(): Promise<Outcome> {
    return this.#within(async (signal) => await this.#service?.everyInstance(signal));
  }

  result(endMs: number): ProbeResult {
    return measureProbe(
      this.probe.name,
      this.#samples.toSorted((a, b) => a.atMs - b.atMs),
      this.limits,
      endMs,
    );
  }

  async #sample(): Promise<Outcome> {
    const { now, signal, tell } = this.#context;
    const atMs = now();
    const outcome = await this.#within((over) => this.#run(over));
    if (!this.#isRecording || signal.aborted) return outcome;
    const sample = { atMs, latencyMs: now() - atMs, ...outcome };
    this.#samples.push(sample);
    if (atMs < (this.#newest?.atMs ?? 0)) return outcome;
    if (sample.ok !== this.isPassing)
      tell(`${this.probe.name} ${sample.ok ? "passes again" : `fails: ${sample.detail}`}`);
    this.#newest = sample;
    return outcome;
  }

  #within(attempt: Attempt): Promise<Outcome> {
    return attemptWithin(this.probe.timeoutMs, this.#context.signal, attempt);
  }

  #run(signal: AbortSignal): Promise<string | undefined> {
    const { url, command = "", dir, region, run } = this.probe;
    if (this.#service !== undefined) return this.#service.anyInstance(signal);
    if (url !== undefined) return getUrl(url, { signal, agent: false });
    if (run !== undefined) return callFunction(run, signal);
    return runCommand(command, { cwd: dir, env: commandEnvironment(this.#context.target, region), signal });
  }
}

function commandEnvironment(target: ChaosTarget, home: string | undefined): NodeJS.ProcessEnv {
  const regions = regionNames(target);
  const addressOf = (region = ""): string | undefined =>
    (runningServers(target, region)[0] ?? target.parts.find((it) => it.region === region && it.role === "server"))
      ?.http;
  return {
    // The user's own settings are those of another cluster.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^NOMAD_(?!VAR_)/.test(name))),
    ...Object.fromEntries(regions.map((it) => [`NOMAD_ADDR_${it.toUpperCase().replaceAll("-", "_")}`, addressOf(it)])),
    NOMAD_ADDR: addressOf(home ?? regions[0]),
    NOMAD_TOKEN: target.token,
  };
}
