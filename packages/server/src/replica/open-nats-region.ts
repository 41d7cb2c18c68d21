import { RETRY_MS, retry } from "@steppe/concurrency";
import { type LogIdentity, serverFolder } from "@steppe/log";
import {
  connectNats,
  createNatsBus,
  type JetStreamLogOptions,
  lacksNodesFor,
  type NatsConnection,
  type NatsOptions,
  openJetStreamLog,
  openRegionLogs,
} from "@steppe/log/nats";
import { readLogStatus } from "@steppe/log-repair";
import { SteppeError } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { compact, upload } from "../compaction/compactor.ts";
import { sourceOf } from "../compaction/entry-source.ts";
import type { NatsConfig, NatsTlsConfig, ServerSettings } from "../settings.ts";
import { hadLog, hasEmbeddedLog, refuseLostStream } from "./check-folder.ts";
import { selectAndFollowLog } from "./follow-log.ts";
import { openDisk, type RegionConnection, type RegionDeps, type UploadSnapshot } from "./open-region.ts";

/** Opens the region's log on NATS without a journal: for workers, and for servers that keep no journal. */
export async function openTrusted(deps: RegionDeps): Promise<RegionConnection> {
  const { config, clock, logger } = deps;
  const { region } = config;
  const connection = await connect(deps);
  if (config.server.enabled && (await hadLog(createFiles(), serverFolder(config.dataDir)))) {
    await requireStream(connection, deps);
  }
  // A worker waits for the servers to make the region's log, for as long as they take.
  const create = config.server.enabled;
  const wait = create ? {} : { openTimeoutMs: Number.POSITIVE_INFINITY };
  const log = await openJetStreamLog({ ...logOptions(deps), connection, create, ...wait }).catch(async (error) => {
    await connection.close();
    throw error;
  });
  const disk = config.server.enabled ? await openDisk(log.identity, sourceOf(log), config, logger) : undefined;
  return {
    log,
    bus: createNatsBus(connection, region, { clock, logger }),
    kind: "jetstream",
    ...(disk !== undefined && { local: { ...disk, upload: uploadTo(log.identity, config) } }),
    closeTransport: () => connection.close(),
  };
}

/**
 * Connects to NATS. With an external NATS, a failure is treated as a configuration error. With the server's own NATS it
 * is retryable: that nats-server restarts and reloads while the cluster forms, and each reload refuses clients that are
 * logging in.
 */
async function connect({ config, logger, logPeers }: RegionDeps): Promise<NatsConnection> {
  const options = { ...natsOptions(natsOf(config)), name: `${config.name}.${config.region}`, logger };
  return await connectNats(options).catch((cause: Error) => {
    throw logPeers === undefined ? cause : new SteppeError("no-quorum", cause.message, { cause });
  });
}

function logOptions({ config, clock, logger, logPeers }: RegionDeps): Omit<JetStreamLogOptions, "connection"> {
  const holdsReadLeases = logPeers?.holdsReadLeases.bind(logPeers);
  const syncMsOf = logPeers?.syncMsOf.bind(logPeers);
  return { region: config.region, replicas: natsOf(config).replicas, clock, logger, holdsReadLeases, syncMsOf };
}

function uploadTo(log: LogIdentity, config: ServerSettings): UploadSnapshot {
  const nats = natsOf(config);
  const { name, region } = config;
  const to = { region, log, replicas: nats.replicas };
  return ({ signal, ...snapshot }) =>
    upload({ ...to, ...snapshot, nats: { ...natsOptions(nats), name: `${name}.${region}.snapshot` } }, signal);
}

export async function openJournaled(deps: RegionDeps): Promise<RegionConnection> {
  const { config, clock, logger } = deps;
  const { region } = config;
  const nats = natsOf(config);
  return await selectAndFollowLog(deps, createFiles(), async (store) => {
    const connection = await connect(deps);
    if (store.position().identity === undefined && (await hasFollowed(config))) await requireStream(connection, deps);
    return {
      logs: await openRegionLogs({ connection, region, replicas: nats.replicas, clock }),
      bus: createNatsBus(connection, region, { clock, logger }),
      openLog: (identity) => openJetStreamLog({ ...logOptions(deps), connection, identity }),
      kind: "jetstream",
      compact,
      upload: (identity) => uploadTo(identity, config),
      obstacle: () => missingNodes(connection, deps),
      close: () => connection.close(),
    };
  });
}

/**
 * Returns a message if too few NATS nodes are running to create a log. NATS places replicas only on nodes that it has
 * seen since it started. Rejects while an external NATS does not respond.
 */
async function missingNodes(connection: NatsConnection, { config, logPeers }: RegionDeps): Promise<string | undefined> {
  const { replicas } = natsOf(config);
  const running = logPeers?.live().size;
  if (replicas <= (running ?? 1)) return undefined;
  const probe = lacksNodesFor(connection, config.region, replicas);
  if (running === undefined) {
    return (await probe) ? `a new log needs ${replicas} running NATS nodes. Start the missing ones` : undefined;
  }
  // If NATS cannot say whether it has enough nodes, assume that it has not: the servers repair an unresponsive NATS
  // cluster by resetting it, and that needs the missing servers too.
  if (!(await probe.catch(() => true))) return undefined;
  return `a new log needs ${replicas} running servers. Start the missing ones, or replacements with empty data directories`;
}

async function hasFollowed({ dataDir }: ServerSettings): Promise<boolean> {
  if (await hasEmbeddedLog(createFiles(), serverFolder(dataDir))) return true;
  // An unreadable status file counts as having followed a log. The file is replaced atomically, so it cannot be
  // half-written: it was damaged along with the journal, this server's own copy of the log.
  return await readLogStatus(createFiles(), dataDir).then(
    (it) => it?.status === "following",
    () => true,
  );
}

/** Throws, after closing the connection, if NATS has no log for the region. */
async function requireStream(
  connection: NatsConnection,
  { config, clock, logger, signal = new AbortController().signal }: RegionDeps,
): Promise<void> {
  const logs = await openRegionLogs({ connection, region: config.region, replicas: natsOf(config).replicas, clock });
  try {
    const list = () => logs.list();
    const found = await retry(clock, signal, list, (err) => {
      logger.warn({ err }, "waiting for NATS to list its logs");
      return RETRY_MS;
    });
    if (found === undefined) throw signal.reason;
    await refuseLostStream(found, createFiles(), serverFolder(config.dataDir));
  } catch (error) {
    await connection.close();
    throw error;
  } finally {
    logs.close();
  }
}

function natsOf({ nats }: ServerSettings): NonNullable<ServerSettings["nats"]> {
  if (nats === undefined) throw new Error("no NATS is configured");
  return nats;
}

type Credentials = Omit<NatsOptions, "name" | "logger">;

/** Converts the `nats` configuration into connection options. */
export function natsOptions({ servers, auth, tls }: NatsConfig): Credentials {
  return {
    servers,
    ...(auth.kind === "password" && { user: auth.user, pass: auth.password }),
    ...(auth.kind === "token" && { token: auth.token }),
    ...(auth.kind === "credentials" && { creds: auth.file }),
    ...(tls !== undefined && { tls: tlsFiles(tls) }),
  };
}

/** Omits the paths that are not configured, because a property set to undefined would count as given. */
function tlsFiles({ caFile, certFile, keyFile }: NatsTlsConfig) {
  return {
    ...(caFile !== undefined && { caFile }),
    ...(certFile !== undefined && { certFile }),
    ...(keyFile !== undefined && { keyFile }),
  };
}
