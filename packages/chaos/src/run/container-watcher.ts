// Records the states and restarts of the Compose containers. The engine's events give the states. Only the restart
// count tells a restart policy from a step or a command, so that count is read after each start.

import { counted } from "@steppe/checkers";
import { type ComposeContainer, shortName } from "@steppe/cluster";
import type { ContainerSample, ContainerTimeline, TaskChange, TaskTimeline } from "../schema/result.ts";
import { composeEvents } from "../target/compose-events.ts";
import { type ComposeEvent, regionOf } from "../target/target.ts";
import type { RunContext } from "./context.ts";

interface Watched {
  readonly timeline: ContainerTimeline & { readonly samples: ContainerSample[]; readonly restartsAtMs: number[] };
  readonly changes: TaskChange[];
  /** As of the last look that found a new start. */
  seen: ComposeContainer;
  /** The times of its starts since that look. */
  readonly startsMs: number[];
  /** Its state unless it is paused. */
  awake: ContainerSample["state"];
  /** When a crash paused it, until it has exited. */
  stoppedMs?: number | undefined;
}

type Context = Pick<RunContext, "target" | "now" | "log"> & { readonly injector: { readonly isCrashing: boolean } };

export class ContainerWatcher {
  readonly #context: Context;
  /** By full name. */
  readonly #watched = new Map<string, Watched>();
  #looking: Promise<void> = Promise.resolve();
  #isLookQueued = false;

  /** Watches until the signal aborts. Call this before the test begins, so that no fault precedes the first look. */
  static async start(context: Context, signal: AbortSignal): Promise<ContainerWatcher> {
    const since = new Date();
    const watcher = new ContainerWatcher(context, (await context.target.composeContainers?.()) ?? []);
    void watcher.#follow(composeEvents(context.target, since, signal), signal);
    return watcher;
  }

  private constructor(context: Context, containers: readonly ComposeContainer[]) {
    this.#context = context;
    for (const seen of containers) {
      const { name, service, machine } = seen;
      const state = stateOf(seen);
      const sample = { atMs: 0, state, ...(seen.state === "completed" && { exitCode: 0 }) };
      const head = { name: shortName(name), service };
      const timeline = { ...head, region: machine && regionOf(machine), samples: [sample], restartsAtMs: [] };
      this.#watched.set(name, { timeline, changes: [], seen, startsMs: [], awake: state === "paused" ? "up" : state });
    }
  }

  get timelines(): ContainerTimeline[] {
    return [...this.#watched.values()].map(({ timeline }) => structuredClone(timeline));
  }

  /** The containers that exited or started. */
  get tasks(): TaskTimeline[] {
    return [...this.#watched.values()].flatMap(({ timeline: { name, service }, changes }) =>
      changes.length === 0 ? [] : { task: name, name: service, machine: "compose", changes },
    );
  }

  /** Counts the restarts up to now. The starts of a whole region share two looks at most. */
  refresh(): Promise<void> {
    if (this.#isLookQueued) return this.#looking;
    this.#isLookQueued = true;
    this.#looking = this.#looking.then(async () => {
      this.#isLookQueued = false;
      // The next look finds the same restarts.
      const containers = await this.#context.target.composeContainers?.().catch(() => undefined);
      for (const it of containers ?? []) this.#countRestarts(it);
    });
    return this.#looking;
  }

  async #follow(events: AsyncIterable<ComposeEvent>, signal: AbortSignal): Promise<void> {
    try {
      for await (const event of events) this.#record(event);
    } catch {
      // The run has its verdict without these rows.
    }
    if (!signal.aborted) for (const it of this.#watched.values()) this.#add(it, "unknown");
  }

  #record({ name, action, exitCode }: ComposeEvent): void {
    const watched = this.#watched.get(name);
    if (watched === undefined) return;
    const atMs = this.#context.now();
    switch (action) {
      case "start":
        watched.changes.push({ kind: "start", atMs, text: "started" });
        watched.awake = watched.seen.health === undefined ? "up" : "starting";
        watched.startsMs.push(atMs);
        void this.refresh();
        break;
      case "pause":
        // A crash pauses its containers before it kills them, and they are down from then on.
        if (this.#context.injector.isCrashing) [watched.awake, watched.stoppedMs] = ["down", atMs];
        break;
      case "die":
        watched.changes.push({ kind: "exit", atMs: watched.stoppedMs ?? atMs, text: `exited: Exit Code: ${exitCode}` });
        [watched.awake, watched.stoppedMs] = ["down", undefined];
        break;
      case "healthy":
      case "unhealthy":
        // A health check may end after its container.
        if (watched.awake !== "down") watched.awake = action === "healthy" ? "up" : "unhealthy";
    }
    this.#add(watched, action === "pause" && watched.awake !== "down" ? "paused" : watched.awake, exitCode);
  }

  #add({ timeline: { samples } }: Watched, state: ContainerSample["state"], exitCode?: string): void {
    const same = samples.at(-1)?.state === state ? samples.pop() : undefined;
    samples.push({
      atMs: this.#context.now(),
      state,
      ...same,
      ...(exitCode !== undefined && { exitCode: Number(exitCode) }),
    });
  }

  #countRestarts(container: ComposeContainer): void {
    const watched = this.#watched.get(container.name);
    if (watched === undefined || container.startedAt === watched.seen.startedAt) return;
    const [before, after] = [restartsOf(watched.seen), restartsOf(container)];
    const startsMs = watched.startsMs.splice(0);
    watched.seen = container;
    // Docker resets the count when a crash ends.
    const added = after < before ? after : after - before;
    if (added === 0) return;
    const { name, restartsAtMs } = watched.timeline;
    // A look may be ahead of the events.
    while (startsMs.length < added) startsMs.push(this.#context.now());
    restartsAtMs.push(...startsMs.slice(-added));
    this.#context.log(`${name} was restarted by its restart policy (${counted(restartsAtMs.length, "time")} so far)`);
  }
}

function stateOf({ state, health }: ComposeContainer): ContainerSample["state"] {
  if (state !== "running") return state === "paused" ? state : "down";
  return health === "starting" || health === "unhealthy" ? health : "up";
}

/** Docker counts a restart as soon as it is due. */
function restartsOf({ restarts = 0, state }: ComposeContainer): number {
  return Math.max(0, state === "restarting" ? restarts - 1 : restarts);
}
