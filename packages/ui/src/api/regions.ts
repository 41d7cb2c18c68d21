// What this tab has read of each region, and of the agent that serves it.
import { signal } from "@preact/signals";
import type { AgentMember, RaftConfiguration, StatusSummaryResponse } from "@steppe/api-client";
import type { JobCounts } from "../job-health.ts";
import { token } from "./request.ts";

export interface Seen {
  readonly summary: StatusSummaryResponse;
  /** Undefined where the token may not see it. */
  readonly log: RaftConfiguration | undefined;
  /** Undefined if the jobs are too many to list, or the token may not read them all. */
  readonly jobs: JobCounts | undefined;
  /** Unix milliseconds. */
  readonly atMs: number;
  /** True only while a card keeps reading it from the region itself. */
  readonly isCurrent: boolean;
}

/** By name. It is never stored, and lasts only as long as the token and the cluster. */
export const lastSeen = signal<ReadonlyMap<string, Seen>>(new Map());

function forget(): void {
  lastSeen.value = new Map();
}

token.subscribe(forget);

export function remember(region: string, seen: Seen): void {
  lastSeen.value = new Map(lastSeen.value).set(region, seen);
}

export function markOld(region: string): void {
  const seen = lastSeen.value.get(region);
  if (seen?.isCurrent) remember(region, { ...seen, isCurrent: false });
}

let serverIds: readonly (string | undefined)[] = [];

/** A cluster that has none of the earlier servers is another one, at the same address. */
export function noteServers(members: readonly AgentMember[]): void {
  const ids = members.map(({ Tags }) => Tags.id);
  if (serverIds.length > 0 && !ids.some((id) => serverIds.includes(id))) forget();
  serverIds = ids;
}

/** Of the agent that serves this page. */
export interface About {
  readonly Region: string;
  readonly Version: string;
  /** Address of what can break the cluster; null where nothing can. */
  readonly Controls: string | null;
  readonly Label: string | null;
}

export const about = signal<About>({ Region: "", Version: "", Controls: null, Label: null });

const ANSWER_TIMEOUT_MS = 10_000;

/** Undefined if the agent does not answer. */
export async function readAbout(): Promise<About | undefined> {
  try {
    const response = await fetch("agent.json", { signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS) });
    return response.ok ? ((await response.json()) as About) : undefined;
  } catch {
    return undefined;
  }
}
