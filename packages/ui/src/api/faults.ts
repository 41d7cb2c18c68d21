// The controls of `steppe cluster`, where this page is served by an agent of one: see docs/using/ui.md. They have an address of
// their own, so faults can be undone while that agent is down.
import { computed, signal } from "@preact/signals";
import { fetchTransport, readLines, tokenHeader } from "@steppe/api-client";
import type { ClusterEvent, ClusterStatus, Operation, ProcessStatus } from "@steppe/cluster";
import { useEffect } from "preact/hooks";
import { hiddenBy, partitionsOf } from "../partitions.ts";
import { about } from "./regions.ts";
import { token } from "./request.ts";

export type { ClusterEvent, Operation };

/** No event tells of a fault that runs out, of a part that dies by itself, or of the steps of a chaos run. */
const POLL_MS = 2000;
const DATA = "data: ";

/** Undefined where nothing can be broken from here. It names no leaders: asking for them waits for stalled servers. */
export const cluster = signal<ClusterStatus | undefined>(undefined);
/** Why a local cluster's controls are not shown. */
export const controlsProblem = signal<"refused" | "unreachable" | undefined>(undefined);
/** Newest first. */
export const events = signal<readonly ClusterEvent[]>([]);
/** What this tab asked for, until its report is there. The controls work through it in order. */
export const underWay = signal<readonly Operation[]>([]);

export const partitions = computed(() => partitionsOf(cluster.value?.faults ?? []));

/** The process that serves this page. Undefined behind a proxy. */
export function ownProcess(): ProcessStatus | undefined {
  return cluster.value?.regions.flatMap(({ parts }) => parts).find(({ http }) => http.endsWith(`:${location.port}`));
}

/** Whether the controls know that none of the region's servers runs. */
export function isDown(region: string): boolean {
  const parts = cluster.value?.regions.find(({ name }) => name === region)?.parts;
  return parts?.every(({ role, state }) => role !== "server" || state !== "running") ?? false;
}

/**
 * For a region that does not answer: this page's own region or process, if a partition of that is the reason. A region
 * whose servers are all down has failed either way.
 */
export function partitionHiding(region: string): string | undefined {
  return isDown(region) ? undefined : hiddenBy(partitions.value, ownProcess()?.id ?? about.value.Region, region);
}

/** Keeps `cluster` and `events` current, except in a hidden tab: all tabs share six connections to the control API. */
export function useControls(): void {
  useEffect(() => {
    let over = new AbortController();
    const adjust = () => {
      over.abort();
      over = new AbortController();
      if (!document.hidden) void followFaults(over.signal);
    };
    adjust();
    document.addEventListener("visibilitychange", adjust);
    return () => {
      document.removeEventListener("visibilitychange", adjust);
      over.abort();
    };
  }, [token.value]);
}

/** Follows them until the signal aborts. */
async function followFaults(signal: AbortSignal): Promise<void> {
  const { Controls } = about.value;
  while (Controls !== null && !signal.aborted) {
    const status = await readEvents(`${Controls}/v1/events`, signal).catch(() => undefined);
    if (signal.aborted) return;
    cluster.value = undefined;
    events.value = [];
    controlsProblem.value = status === 403 ? "refused" : "unreachable";
    if (status === 403) return;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Resolves with the HTTP status when the stream ends. An `EventSource` could send the token only in its URL. */
async function readEvents(url: string, signal: AbortSignal): Promise<number> {
  const headers = { accept: "text/event-stream", ...tokenHeader(token.value) };
  const { status, body } = await fetchTransport({ method: "GET", url, headers, body: undefined, signal });
  if (status !== 200) return status;
  // Every stream begins with all events so far, and a new holder counts from 1 again.
  events.value = [];
  controlsProblem.value = undefined;
  void refresh(signal);
  const timer = setInterval(() => refresh(signal), POLL_MS);
  try {
    for await (const line of readLines(body)) {
      if (line.startsWith(DATA)) events.value = [JSON.parse(line.slice(DATA.length)) as ClusterEvent, ...events.value];
    }
    return status;
  } finally {
    clearInterval(timer);
  }
}

/** Rejects with the reason when it is refused. */
export async function perform(operation: Operation): Promise<void> {
  underWay.value = [...underWay.value, operation];
  try {
    await ask("operations", { method: "POST", body: JSON.stringify(operation) });
  } finally {
    await refresh();
    underWay.value = underWay.value.filter((it) => it !== operation);
  }
}

async function refresh(signal: AbortSignal | null = null): Promise<void> {
  cluster.value = await ask<ClusterStatus>("cluster?leaders=false", { signal }).catch(() => cluster.value);
}

export async function ask<T>(path: string, options?: RequestInit): Promise<T> {
  const headers = tokenHeader(token.value);
  const response = await fetch(`${about.value.Controls}/v1/${path}`, { ...options, headers }).catch(() => {
    throw new Error("The cluster's control API is unreachable. Check it with `steppe cluster status`.");
  });
  if (!response.ok) throw new Error(((await response.json()) as { error: string }).error);
  return (await response.json()) as T;
}
