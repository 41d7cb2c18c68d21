import { setMaxListeners } from "node:events";
import { unescape as percentDecode } from "node:querystring";
import { setTimeout as sleep } from "node:timers/promises";
import { isWrite } from "./api-write.ts";
import type { Head } from "./http-messages.ts";

/** What the proxy does to a request. */
export type RequestAction =
  | { readonly action: "delay"; readonly latencyMs: number }
  /** Responds with `status`, and a body that gives the fault's `name`. */
  | { readonly action: "reject"; readonly status: number; readonly name: string }
  | { readonly action: "reset" | "lose-response" };

export type RequestRule = RequestAction & {
  /** IDs such as `eu/server-1`. */
  readonly processes: readonly string[];
  /** How many requests the rule affects, summed over its processes. Default: all, until the rule is removed. */
  readonly count?: number | undefined;
  /** Restricts the rule to requests whose URL has this prefix. */
  readonly path?: string | undefined;
};

type Entry = RequestRule & {
  /** The number of requests that the rule has affected, in a one-element array shared with the main thread. */
  readonly hits: Float64Array;
  readonly removal: AbortController;
};

/** Decides what happens to each request. */
export class ApiFaults {
  readonly #entries = new Map<number, Entry>();

  add(id: number, rule: RequestRule, hits: Float64Array): void {
    const removal = new AbortController();
    setMaxListeners(0, removal.signal);
    this.#entries.set(id, { ...rule, hits, removal });
  }

  remove(id: number): void {
    this.#entries.get(id)?.removal.abort();
    this.#entries.delete(id);
  }

  /** Waits for all matching delays in turn. Removing a delay rule releases the requests that wait for it. */
  async delay(agent: string, request: Head): Promise<void> {
    const delays = this.#matching(agent, request).filter((it) => it.action === "delay");
    for (const entry of delays) countHit(entry.hits);
    for (const { latencyMs, removal } of delays) {
      await sleep(latencyMs, undefined, { signal: removal.signal }).catch(() => undefined);
    }
  }

  /** Picks at most one failure, and counts the hit: the oldest matching reset or rejection, or else a lost response. */
  takeFailure(agent: string, request: Head): RequestAction | undefined {
    const entries = this.#matching(agent, request);
    const entry =
      entries.find(({ action }) => action === "reset" || action === "reject") ??
      entries.find(({ action }) => action === "lose-response" && isWrite(request));
    if (entry !== undefined) countHit(entry.hits);
    return entry;
  }

  #matching(agent: string, request: Head): Entry[] {
    return [...this.#entries.values()].filter(
      (entry) => entry.hits[0] !== entry.count && matches(entry, agent, request),
    );
  }
}

export function matches({ processes, path = "" }: RequestRule, agent: string, { words: [, url = ""] }: Head): boolean {
  // Clients differ in what they escape, such as the slash in a dispatched job's ID.
  return processes.includes(agent) && percentDecode(url).startsWith(percentDecode(path));
}

export function countHit(hits: Float64Array): void {
  hits[0] = (hits[0] as number) + 1;
}
