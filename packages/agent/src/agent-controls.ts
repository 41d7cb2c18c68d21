// The operations on a running agent that are not API methods: joining, reloading, profiling and the like.

import type { AgentControls, ClientControls, MetricsSnapshot, ServerControls } from "@steppe/http";
import type { ManagedNats } from "@steppe/managed-nats";
import { type Clock, SteppeError } from "@steppe/model";
import { STEPPE_VERSION } from "@steppe/model/version";
import type { NodeAgent } from "@steppe/node-agent";
import { type AgentConfig, DEFAULTS } from "./config/index.ts";
import { hostFacts } from "./host-facts.ts";
import { joinServers } from "./join-servers.ts";
import type { LogTap } from "./log-tap.ts";
import { takeProfile } from "./profiler.ts";
import type { Server } from "./server/server.ts";

const WORKERS_MAX = 64;

export interface ControlDeps {
  readonly config: AgentConfig;
  readonly clock: Clock;
  readonly tap: LogTap;
  /** `server`, `client` and `nats` return undefined until that part has started. */
  server(): Server | undefined;
  client(): NodeAgent | undefined;
  nats(): ManagedNats | undefined;
  readonly early: EarlyServers;
  reload(): Promise<void>;
  metrics(): MetricsSnapshot | Promise<MetricsSnapshot>;
}

/** Server addresses that a user set through the API before the node agent was created. */
export interface EarlyServers {
  addresses?: readonly string[];
}

export function agentControls({
  config,
  clock,
  tap,
  server,
  client,
  nats,
  early,
  reload,
  metrics,
}: ControlDeps): AgentControls {
  return {
    // With ACLs enabled, the debug routes are always served, and the caller's token controls access.
    debug: config.enableDebug || config.acl.enabled,
    commandLine: process.argv.join("\0"),
    version: STEPPE_VERSION,
    server: () => controlsOf(server(), clock),
    ...(config.server.enabled && {
      join: (addresses) => joinServers(addresses, nats(), server()?.exchange),
      joinsWithoutToken: () => server() === undefined && nats()?.isSafeToJoin === true,
    }),
    client: () => clientControls(config, client(), early),
    host: () => hostFacts(server()?.directory.self().ID ?? client()?.nodeId ?? "", config.dataDir),
    reload,
    metrics,
    monitor: (level, signal) => tap.read(level, signal),
    profile: (kind, seconds, signal) => takeProfile(kind, seconds, clock, signal),
  };
}

function controlsOf(server: Server | undefined, clock: Clock): ServerControls | undefined {
  if (server === undefined) return undefined;
  const { directory, membership, workers } = server;
  return {
    id: directory.self().ID,
    forceLeave: (name, prune) => membership.forceLeave(name, prune),
    removeRegion: (name) => directory.removeRegion(name, clock.monotonicMs()),
    schedulers: () => workers.settings,
    schedulerWorkers: () =>
      workers.running.map(({ name, startedNs, worker }) => ({ name, startedNs, isBusy: worker.stats().inHand > 0 })),
    async setSchedulers({ count, types }) {
      if (!Number.isInteger(count) || count < 0 || count > WORKERS_MAX) {
        throw new SteppeError(
          "invalid",
          `Invalid request: num_schedulers must be between 0 and ${WORKERS_MAX}, not ${count}`,
        );
      }
      const unknown = types.find((type) => !(DEFAULTS.server.enabledSchedulers as readonly string[]).includes(type));
      if (unknown !== undefined) throw new SteppeError("invalid", `Invalid request: unknown scheduler type ${unknown}`);
      await workers.configure({ count, types });
    },
  };
}

function clientControls(
  config: AgentConfig,
  client: NodeAgent | undefined,
  early: EarlyServers,
): ClientControls | undefined {
  if (!config.client.enabled) return undefined;
  return {
    nodeId: client?.nodeId ?? "",
    servers: () => client?.servers() ?? early.addresses ?? config.client.servers,
    setServers(addresses) {
      early.addresses = addresses;
      client?.setServers(addresses);
    },
  };
}
