import { setMaxListeners } from "node:events";
import { unescape as percentDecode } from "node:querystring";
import { setTimeout as sleep } from "node:timers/promises";
import { isWrite } from "./api-write.ts";
import type { Head } from "./http-messages.ts";

export interface ApiFault {
  readonly kind: "delay" | "reset" | "refuse" | "lose-response";
  /** `eu/server-1`. */
  readonly parts: readonly string[];
  readonly latencyMs?: number | undefined;
  /** How many requests it hits, at all its parts together. Default: all, until it is removed. */
  readonly count?: number | undefined;
  /** Only requests whose URL starts with this. */
  readonly path?: string | undefined;
}

interface Entry extends ApiFault {
  /** One cell, shared with the main thread: how many requests it has hit. */
  readonly hits: Float64Array;
  readonly removal: AbortController;
}

/** Decides what happens to each request. */
export class ApiFaults {
  readonly #entries = new Map<string, Entry>();

  add(id: string, fault: ApiFault, hits: Float64Array): void {
    const removal = new AbortController();
    setMaxListeners(0, removal.signal);
    this.#entries.set(id, { ...fault, hits, removal });
  }

  remove(id: string): void {
    this.#entries.get(id)?.removal.abort();
    this.#entries.delete(id);
  }

  /** Delays add up. Removing one releases the requests that it holds. */
  async delay(part: string, request: Head): Promise<void> {
    const delays = this.#matching(part, request).filter(({ kind }) => kind === "delay");
    for (const entry of delays) countHit(entry.hits);
    for (const { latencyMs, removal } of delays) {
      await sleep(latencyMs, undefined, { signal: removal.signal }).catch(() => undefined);
    }
  }

  /** A request counts for one failure only: the oldest that keeps it from the agent, or else a lost response. */
  takeFailure(part: string, request: Head): ApiFault["kind"] | undefined {
    const entries = this.#matching(part, request);
    const entry =
      entries.find(({ kind }) => kind === "reset" || kind === "refuse") ??
      entries.find(({ kind }) => kind === "lose-response" && isWrite(request));
    if (entry !== undefined) countHit(entry.hits);
    return entry?.kind;
  }

  #matching(part: string, request: Head): Entry[] {
    return [...this.#entries.values()].filter(
      (entry) => entry.hits[0] !== entry.count && matches(entry, part, request),
    );
  }
}

export function matches({ parts, path = "" }: ApiFault, part: string, { words: [, url = ""] }: Head): boolean {
  // Clients differ in what they escape, such as the slash in a dispatched job's ID.
  return parts.includes(part) && percentDecode(url).startsWith(percentDecode(path));
}

export function countHit(hits: Float64Array): void {
  hits[0] = (hits[0] as number) + 1;
}
