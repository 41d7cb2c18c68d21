// Distinguishes a retried dispatch from a deliberate second one: a retry repeats a request that got no response.
import { isDeepStrictEqual } from "node:util";
import type { JobListStub } from "@steppe/api-client";
import type { ApiWrite } from "../api-proxy/api-write.ts";
import type { Entries } from "./entries.ts";

/** As long as servers remember an Idempotency-Key. A request that is repeated later counts as deliberate. */
const RETRY_WINDOW_MS = 600_000;
/**
 * A tolerance, because the proxy in front of the API may see a retry before it notices that the client hung up on the
 * first attempt.
 */
const HANG_UP_MS = 100;

interface Attempt {
  readonly write: ApiWrite;
  /** The ID of the attempt's ledger entry. Undefined if the server did not respond. */
  readonly id: number | undefined;
}

export class Dispatches {
  readonly #entries: Entries;
  /**
   * The attempts whose response never reached the client, keyed by request fingerprint. Kept in memory only, since a
   * short payload could be guessed from its digest.
   */
  readonly #undelivered = new Map<string, Attempt[]>();
  /** Maps a dispatch whose response was lost to its presumed retry, both by the ID of their ledger entry. */
  readonly #retries = new Map<number, number>();

  constructor(entries: Entries) {
    this.#entries = entries;
  }

  record(fingerprint: string, write: ApiWrite, id: number | undefined): void {
    const recent = (this.#undelivered.get(fingerprint) ?? []).filter(
      (it) => write.start - it.write.end < RETRY_WINDOW_MS,
    );
    const resolved = id === undefined ? [] : this.#match(recent, write, id);
    const open = recent.filter((attempt) => !resolved.includes(attempt));
    if (id === undefined || !write.delivered) open.push({ write, id });
    if (open.length > 0) this.#undelivered.set(fingerprint, open);
    else this.#undelivered.delete(fingerprint);
  }

  /** Returns the earlier attempts that the acknowledged `write` is a retry of. */
  #match(attempts: readonly Attempt[], write: ApiWrite, id: number): Attempt[] {
    const entries = this.#entries;
    // If the server replayed the lost response, `write` is the real retry. The dispatch that was presumed to be the
    // retry was then deliberate, and is not a duplicate.
    const presumed = this.#retries.get(id);
    if (presumed !== undefined) {
      entries.update(presumed, { doubled: undefined });
      return [];
    }
    const key = write.idempotencyKey;
    const replayed = attempts.filter((it) =>
      it.id === undefined ? key && key === it.write.idempotencyKey : it.id === id,
    );
    if (replayed.length > 0) return replayed;
    const earlier = attempts.filter((it) => it.write.end <= write.start + (it.id === undefined ? HANG_UP_MS : 0));
    const first = earlier.find((it) => it.id !== undefined);
    if (first?.id !== undefined) {
      this.#retries.set(first.id, id);
      entries.update(id, { doubled: describeDouble(entries.get(first.id).name, entries.get(id).name) });
      return [first];
    }
    if (earlier[0] !== undefined) entries.update(id, { unanswered: earlier[0].write.sentAt });
    return earlier;
  }
}

type JobStub = Pick<JobListStub, "ID" | "ParentID" | "Namespace" | "CreateIndex" | "JobModifyIndex" | "SubmitTime">;

/**
 * Marks a retried dispatch as doubled (executed twice) if its first attempt left an orphan: a job that no response
 * named, because the server died before responding.
 */
export async function findOrphanedDispatches(
  store: Entries,
  region: string,
  jobs: readonly JobStub[],
  readJob: (name: { id: string; namespace: string }) => Promise<{ Meta: unknown; Payload: unknown }>,
): Promise<void> {
  const entries = store.of(region);
  const named = new Set(entries.map(({ name }) => name));
  const inputOf = async ({ ID, Namespace }: JobStub): Promise<unknown> => {
    const { Meta, Payload } = await readJob({ id: ID, namespace: Namespace });
    return { Meta, Payload };
  };
  for (const { id, name, namespace, unanswered } of entries) {
    if (unanswered === undefined) continue;
    const retry = jobs.find(({ ID, Namespace }) => ID === name && Namespace === namespace);
    if (retry === undefined) continue;
    const siblings = jobs.filter(({ ParentID, Namespace }) => ParentID === retry.ParentID && Namespace === namespace);
    for (const job of siblings) {
      // The orphan may be newer than the retry, because a paused server executes the first attempt late.
      const laterMs = Math.ceil(Number(job.SubmitTime) / 1e6) - unanswered;
      const isInTime = laterMs >= 0 && laterMs < RETRY_WINDOW_MS;
      if (named.has(job.ID) || !isInTime || !isDeepStrictEqual(await inputOf(job), await inputOf(retry))) continue;
      // Check again: a response that names the job may have arrived during the reads above.
      if (store.of(region).some((entry) => entry.name === job.ID)) continue;
      named.add(job.ID);
      store.update(id, { doubled: describeDouble(job.ID, name) });
      break;
    }
  }
}

function describeDouble(first: string, second: string): string {
  const jobs = `${JSON.stringify(first)} and ${JSON.stringify(second)}`;
  return `A dispatch was retried after its response was lost, and created both ${jobs}: send the same Idempotency-Key with every attempt.`;
}
