// The containers of a local cluster's Compose services. The control API asks the engine, so no fault hides them.
import type { ComposeContainer } from "@steppe/cluster";
import { type ContainerRow, rowsOf } from "../compose.ts";
import { ask, cluster } from "./faults.ts";
import { type Loaded, useLoaded } from "./use-loaded.ts";

export const OUTPUT_LINES = 1000;
const POLL_MS = 2000;

export function useComposeContainers(): Loaded<unknown> & { readonly rows: readonly ContainerRow[] } {
  const status = cluster.value;
  const hasServices = Boolean(status?.composeServices?.length);
  const loaded = useLoaded(
    `compose ${hasServices}`,
    async (signal) => (hasServices ? await ask<ComposeContainer[]>("compose-containers", { signal }) : []),
    { everyMs: hasServices ? POLL_MS : 0 },
  );
  return { ...loaded, rows: rowsOf(status ?? {}, loaded.value ?? []) };
}

export function useComposeOutput(container: string): Loaded<string> {
  const load = async (signal: AbortSignal): Promise<string> => {
    const query = new URLSearchParams({ container, lines: String(OUTPUT_LINES) });
    return (await ask<{ output: string }>(`compose-output?${query}`, { signal })).output;
  };
  return useLoaded(`output of ${container}`, load, { everyMs: POLL_MS });
}
