import type { Server as NetServer } from "node:net";
import type { AgentAnswerer } from "@steppe/api";
import type { Capacity } from "@steppe/concurrency";
import type { ReadReplicas } from "@steppe/federation";
import type { AgentControls } from "@steppe/http";
import type { JobFileReader } from "@steppe/jobspec/reader";
import type { Clock, Logger, Random, Tracer } from "@steppe/model";
import type { NodeAgent } from "@steppe/node-agent";
import type { Channels, GrpcListener, TlsIdentity } from "@steppe/rpc";
import type { SkewWatch } from "@steppe/runtime";
import type { Figures, HeapGuard, RegionOpener } from "@steppe/server";
import type { EarlyServers } from "./agent-controls.ts";
import type { CertificateExpiry } from "./certificate-expiry.ts";
import type { AgentConfig } from "./config/index.ts";
import type { JoinedAgent } from "./joined/joined-agent.ts";
import type { RegionAcls } from "./region-acls.ts";
import type { Replication } from "./replication.ts";
import type { ServerKeeper } from "./server/server-keeper.ts";

/** The parts of a running agent. The optional parts are set as they start. */
export interface Running {
  readonly config: AgentConfig;
  readonly channels: Channels;
  readonly rpcTls: TlsIdentity | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  announce(fields: object, message: string): void;
  readonly tracer: Tracer | undefined;
  readonly startedNs: number;
  readonly early: EarlyServers;
  readonly controls: AgentControls;
  readonly answer: AgentAnswerer;
  readonly meter: Figures;
  readonly certificates: CertificateExpiry;
  readonly heap: HeapGuard;
  readonly capacity: Capacity;
  /** The number of HTTP requests that are waiting for a response. */
  readonly waiting: { requests: number };
  readonly regions: RegionOpener;
  readonly replication: Replication | undefined;
  readonly joined: JoinedAgent | undefined;
  readonly jobFiles: JobFileReader;
  /** Undefined in a server, which watches the machine's clock itself. */
  readonly nodeSkew: SkewWatch | undefined;
  httpPort: number;
  /** Listeners for `config.moreHttpAddresses`. */
  readonly moreListeners: NetServer[];
  rpcListener?: GrpcListener;
  /** Only an agent that is not a server has to learn this. */
  acls?: RegionAcls;
  keeper?: ServerKeeper;
  readReplicas?: ReadReplicas;
  client?: NodeAgent;
  /** The node agent before it has registered, when a user may still have to correct its server list. */
  startingClient?: NodeAgent;
}
