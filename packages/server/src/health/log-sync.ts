// Whether the region's log is synced to disk before NATS confirms an entry.
import { isAtLeast, type Logger } from "@steppe/model";
import type { LogPeers } from "../replica/log-peers.ts";
import { type ServerSettings, syncsOwnNats } from "../settings.ts";

/**
 * `interval`: a power loss can lose the newest entries. `unknown`: an external NATS's setting could not be read, or a
 * node may confirm an entry whose sync has failed.
 */
export const LOG_SYNCS = ["always", "interval", "unknown"] as const;
type LogSync = (typeof LOG_SYNCS)[number];

/** The server's own NATS node. Undefined with an external NATS. */
type OwnNats = Pick<LogPeers, "version"> | undefined;
type Settings = Pick<ServerSettings, "nats" | "server">;

/** A NATS node's setting, and the version of its nats-server. */
interface NodeSync {
  readonly setting: LogSync;
  readonly version: string;
}

const UNOBSERVED: NodeSync = { setting: "unknown", version: "" };
/** Earlier versions of nats-server discard the result of the sync, in `flushPendingMsgsLocked`. */
const CHECKS_SYNC_VERSION = "2.14";
const TIMEOUT_MS = 1000;

/** Determines the log's sync mode from the configuration, or from an external NATS. Never rejects. */
export async function observeLogSync(config: Settings, ownNats: OwnNats): Promise<LogSync> {
  return config.nats === undefined ? "always" : syncOf(await observeNodes(config, ownNats));
}

/** Logs NATS's sync mode, as a warning if a power loss could lose writes. Never rejects. */
export async function logWhetherSynced(config: Settings, ownNats: OwnNats, logger: Logger): Promise<void> {
  if (config.nats === undefined) return;
  const nodes = await observeNodes(config, ownNats);
  const logSync = syncOf(nodes);
  const risk = "so a power loss can take acknowledged writes";
  const old = nodes.find(ignoresFailedSync);
  if (logSync === "interval") {
    const remedy = ownNats ? 'remove server.durability = "journal"' : "set sync_interval: always in nats-server";
    logger.warn({ logSync }, `NATS does not sync each entry, ${risk}; ${remedy}`);
  } else if (old !== undefined) {
    const remedy = `upgrade it to ${CHECKS_SYNC_VERSION} or later`;
    logger.warn({ logSync }, `nats-server ${old.version} confirms an entry even if its sync fails, ${risk}; ${remedy}`);
  } else if (logSync === "unknown") {
    const remedy = "list every node's monitoring port in nats.monitoring";
    logger.info({ logSync }, `cannot see whether NATS syncs each entry; ${remedy}`);
  } else logger.info({ logSync }, "NATS syncs each entry before it confirms it");
}

/** The weakest of the sync modes, since any node may help confirm an entry. An unreported mode counts as `unknown`. */
export function weakestSync(all: readonly string[]): LogSync {
  if (all.includes("interval")) return "interval";
  return all.length > 0 && all.every((it) => it === "always") ? "always" : "unknown";
}

function syncOf(nodes: readonly NodeSync[]): LogSync {
  return weakestSync(nodes.map((it) => (ignoresFailedSync(it) ? "unknown" : it.setting)));
}

function ignoresFailedSync({ setting, version }: NodeSync): boolean {
  return setting === "always" && !isAtLeast(version, CHECKS_SYNC_VERSION);
}

async function observeNodes({ nats, server }: Settings, ownNats: OwnNats): Promise<NodeSync[]> {
  if (ownNats) return [{ setting: syncsOwnNats(server) ? "always" : "interval", version: ownNats.version() }];
  // NATS exposes its sync setting only to its system account and on its monitoring port.
  const nodes = await Promise.all((nats?.monitoring ?? []).map((url) => observeNode(url).catch(() => UNOBSERVED)));
  return nodes.length < (nats?.replicas ?? 1) ? [...nodes, UNOBSERVED] : nodes;
}

async function observeNode(url: string): Promise<NodeSync> {
  const response = await fetch(`${url.replace(/\/$/, "")}/varz`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const { version, jetstream } = (await response.json()) as {
    version?: string;
    jetstream?: { config?: { sync_always?: boolean } };
  };
  if (version === undefined || jetstream?.config === undefined) return UNOBSERVED;
  return { setting: jetstream.config.sync_always === true ? "always" : "interval", version };
}
