// When each part of the tasks' logs was written. Their lines have no timestamps that Steppe could rely on, so a run
// samples the sizes of the files, which costs the same however much a task prints.
import { callServer } from "@steppe/cluster/jobs";
import type { ChaosTarget, TargetProcess } from "./target.ts";

/** The file had `bytes` at `atMs`, and fewer just before. */
export interface LogSample {
  readonly bytes: number;
  readonly atMs: number;
}

export class LogClock {
  /** By the name of the log in a report, such as `eu/client-1/65f5a300/redis.stdout.0`. */
  readonly samples = new Map<string, LogSample[]>();
  readonly #target: ChaosTarget;
  readonly #now: () => number;
  /** By allocation: when the request began that was last answered. */
  readonly #askedMs = new Map<string, number>();

  constructor(target: ChaosTarget, now: () => number) {
    this.#target = target;
    this.#now = now;
  }

  /** Asks the node's own agent, which also answers behind a partition. Never rejects. */
  async sample(agent: TargetProcess, id: string): Promise<void> {
    const askedMs = this.#now();
    const options = { id, query: { path: "alloc/logs" } };
    const files = await callServer(this.#target, agent, "GET /v1/client/fs/ls/{id}", options).catch(() => undefined);
    if (files === undefined) return;
    for (const { Name, Size: bytes, ModTime } of files) {
      const name = `${agent.id}/${id.slice(0, 8)}/${Name}`;
      const samples = this.samples.get(name) ?? [];
      if (bytes <= (samples.at(-1)?.bytes ?? 0)) continue;
      // The time of the last write is more exact than that of the sample, unless the node's clock is off.
      const writtenMs = this.#now() - Math.max(0, Date.now() - Date.parse(ModTime));
      samples.push({ bytes, atMs: Math.max(writtenMs, this.#askedMs.get(id) ?? -Infinity) });
      this.samples.set(name, samples);
    }
    this.#askedMs.set(id, askedMs);
  }
}
