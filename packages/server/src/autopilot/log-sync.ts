// Whether the region's log is synced to disk before NATS confirms an entry.
import type { Logger } from "@steppe/model";
import { type ServerSettings, syncsOwnNats } from "../settings.ts";

/** `interval`: a power loss can lose the newest entries. `unknown`: an external NATS's setting could not be read. */
type LogSync = "always" | "interval" | "unknown";

const TIMEOUT_MS = 1000;

/** Determines the log's sync mode from the configuration, or from an external NATS. Never rejects. */
export async function observeLogSync(config: ServerSettings, runsOwnNats: boolean): Promise<LogSync> {
  const { nats, server } = config;
  if (nats === undefined) return "always";
  if (runsOwnNats) return syncsOwnNats(server) ? "always" : "interval";
  // NATS exposes its sync setting only to its system account and on its monitoring port.
  const nodes = await Promise.all(nats.monitoring.map((url) => syncOfNode(url).catch(() => "unknown" as const)));
  return weakestSync(nodes.length < nats.replicas ? [...nodes, "unknown"] : nodes);
}

/** Logs NATS's sync mode, as a warning if a power loss could lose writes. Never rejects. */
export async function logWhetherSynced(config: ServerSettings, runsOwnNats: boolean, logger: Logger): Promise<void> {
  if (config.nats === undefined) return;
  const logSync = await observeLogSync(config, runsOwnNats);
  const remedy = runsOwnNats ? 'remove server.durability = "journal"' : "set sync_interval: always in nats-server";
  const texts: Record<LogSync, string> = {
    always: "NATS syncs each entry before it confirms it",
    interval: `NATS does not sync each entry, so a power loss can take acknowledged writes; ${remedy}`,
    unknown: "cannot see whether NATS syncs each entry; list every node's monitoring port in nats.monitoring",
  };
  logger[logSync === "interval" ? "warn" : "info"]({ logSync }, texts[logSync]);
}

/** The weakest of the sync modes, since any node may help confirm an entry. An unreported mode counts as `unknown`. */
export function weakestSync(all: readonly string[]): LogSync {
  if (all.includes("interval")) return "interval";
  return all.length > 0 && all.every((it) => it === "always") ? "always" : "unknown";
}

async function syncOfNode(url: string): Promise<LogSync> {
  const response = await fetch(`${url.replace(/\/$/, "")}/varz`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const { jetstream } = (await response.json()) as { jetstream?: { config?: { sync_always?: boolean } } };
  if (jetstream?.config === undefined) return "unknown";
  return jetstream.config.sync_always === true ? "always" : "interval";
}
