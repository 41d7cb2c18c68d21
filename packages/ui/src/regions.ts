// What is known of each region: shown on every page, and still there of one that no longer answers.
import { effect, signal } from "@preact/signals";
import type { RaftConfiguration, StatusSummaryResponse } from "@steppe/api-client";
import type { JobCounts } from "./job-health.ts";

export interface Seen {
  readonly summary: StatusSummaryResponse;
  /** Undefined where the token may not see it. */
  readonly log: RaftConfiguration | undefined;
  /** Undefined if the jobs are too many to list, or the token may not read them all. */
  readonly jobs: JobCounts | undefined;
  /** Unix milliseconds. */
  readonly atMs: number;
}

export interface RegionState {
  readonly seen?: Seen | undefined;
  /** Why it does not answer. */
  readonly failure?: string | undefined;
}

const KEPT = "steppe-regions";

/** By name. Kept by the browser, so that a page that is opened while a region is dark still knows it. */
export const regions = signal<ReadonlyMap<string, RegionState>>(
  new Map(JSON.parse(localStorage.getItem(KEPT) ?? "[]") as [string, RegionState][]),
);

effect(() => localStorage.setItem(KEPT, JSON.stringify([...regions.value])));

export function note(name: string, state: RegionState): void {
  regions.value = new Map([...regions.value, [name, { seen: regions.value.get(name)?.seen, ...state }]]);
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

export async function learnAbout(): Promise<void> {
  about.value = (await (await fetch("agent.json")).json()) as About;
}
