// Reads that fall back to the agent's copy of an unreachable region.
import { signal } from "@preact/signals";
import { ApiError, ignoreApiError, type OptionsFor, type Reply, type ResponseOf, type Route } from "@steppe/api-client";
import { api, EVERYWHERE, isAgentDown, quietApi } from "./request.ts";

/** The regions that did not answer their last read, each with the Unix milliseconds of its copy, if there is one. */
export const darkRegions = signal<ReadonlyMap<string, number | undefined>>(new Map());

export function isDark(region: string): boolean {
  return darkRegions.value.has(region);
}

/** Statuses that old data cannot vouch for. */
const LIVE = ["running", "pending", "ready", "initializing", "healthy", "degraded", "deploying"];

/** The status to show for a job, allocation, task or node of a region. */
export function statusIn<Status extends string>(region: string, status: Status): Status | "unknown" {
  return (isDark(region) || isAgentDown.value) && LIVE.includes(status) ? "unknown" : status;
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
      if (error.message === "No path to region" && !isDark(region)) record(region, [region], undefined);
      throw error;
    },
  );
  record(region, reply.copied, Date.now() - reply.lastContactMs);
  return reply;
}

export async function readBody<R extends Route>(route: R, ...options: OptionsFor<R>): Promise<ResponseOf<R>> {
  return (await read(route, ...options)).body;
}

function record(asked: string, dark: readonly string[], copyMs: number | undefined): void {
  const others = [...darkRegions.value].filter(([name]) => asked !== EVERYWHERE && asked !== name);
  if (dark.length === 0 && others.length === darkRegions.value.size) return;
  darkRegions.value = new Map([...others, ...dark.map((name) => [name, copyMs] as const)]);
}
