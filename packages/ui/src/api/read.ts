// Reads that fall back to the agent's copy of an unreachable region.
import { computed, signal } from "@preact/signals";
import { ApiError, ignoreApiError, type OptionsFor, type Reply, type ResponseOf, type Route } from "@steppe/api-client";
import { address } from "../address.ts";
import { agentLostSince, isUnreachable } from "./region-states.ts";
import { api, EVERYWHERE, isAgentDown, quietApi } from "./request.ts";

/** The regions that this page shows from a copy, each with the Unix milliseconds of that copy. */
export const copies = signal<ReadonlyMap<string, number>>(new Map());

// Another page makes its own reads.
computed(() => address.value.path[0]).subscribe(() => {
  copies.value = new Map();
});

/** Whether the page's data of a region is not from the region as it is now. */
export function isDark(region: string): boolean {
  return isUnreachable(region) || copies.value.has(region);
}

/** Whether the agent that serves the page does not answer, so that all its data is old. */
export function isAgentLost(): boolean {
  return isAgentDown.value || agentLostSince.value !== undefined;
}

export function isOld(region: string): boolean {
  return isDark(region) || isAgentLost();
}

/** Statuses that old data cannot vouch for. */
const LIVE = ["running", "pending", "ready", "initializing", "healthy", "degraded", "deploying"];

/** The status to show for a job, allocation, task or node of a region. */
export function statusIn<Status extends string>(region: string, status: Status): Status | "unknown" {
  return isOld(region) && LIVE.includes(status) ? "unknown" : status;
}

/** The first attempt is not `stale`, so that a page shows its own writes. */
export async function read<R extends Route>(route: R, ...options: OptionsFor<R>): Promise<Reply<ResponseOf<R>>> {
  const region = options[0]?.region ?? "";
  const readCopy = async () => {
    const reply = await quietApi
      .with({ stale: true })
      .reply(route, ...options)
      .catch(ignoreApiError);
    return reply?.copied.length ? reply : undefined;
  };
  const reply = await api.reply(route, ...options).then(
    async (fresh) => (fresh.missing.length > 0 && (await readCopy())) || fresh,
    async (error: unknown) => {
      if (!(error instanceof ApiError) || error.status < 500) throw error;
      const copy = await readCopy();
      if (copy !== undefined) return copy;
      throw error;
    },
  );
  record(region, reply.copied, Date.now() - reply.lastContactMs);
  return reply;
}

export async function readBody<R extends Route>(route: R, ...options: OptionsFor<R>): Promise<ResponseOf<R>> {
  return (await read(route, ...options)).body;
}

function record(asked: string, copied: readonly string[], copyMs: number): void {
  const others = [...copies.value].filter(([name]) => asked !== EVERYWHERE && asked !== name);
  if (copied.length === 0 && others.length === copies.value.size) return;
  copies.value = new Map([...others, ...copied.map((name) => [name, copyMs] as const)]);
}
