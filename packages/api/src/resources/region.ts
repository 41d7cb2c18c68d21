import { cronError } from "@steppe/control";
import { createJobRollouts, type Feed, recordingRevisions, withSharedPlaces } from "@steppe/federation";
import { type Clock, DEFAULT_LIMITS, type Logger, type Random, SteppeError } from "@steppe/model";
import { type Forward, mapRegionServices, type RegionServices } from "@steppe/regions";
import {
  admittingWriter,
  catchUp,
  createReader,
  IN_CLEAR,
  type LocalStore,
  type RegionKeys,
  type Replica,
  type ServerSettings,
  type Writer,
} from "@steppe/server";
import { Callers } from "../access/callers.ts";
import { guarded } from "../access/guard.ts";
import { createAcl } from "./acl.ts";
import { createAllocations } from "./allocations.ts";
import { createDeployments } from "./deployments.ts";
import { createEvaluations } from "./evaluations.ts";
import { createEvents } from "./events.ts";
import { createJobReads } from "./job-reads.ts";
import { createJobScaling } from "./job-scaling.ts";
import { createJobVersions } from "./job-versions.ts";
import { createJobWrites } from "./job-writes.ts";
import { createKeyring } from "./keyring.ts";
import { createNamespaces } from "./namespaces.ts";
import { createNodePools } from "./node-pools.ts";
import { createNodes } from "./nodes.ts";
import { createOperator } from "./operator.ts";
import { createQueuedWrites } from "./queued-writes.ts";
import { createScaling } from "./scaling.ts";
import { createSearch } from "./search.ts";
import { createServiceRegistrations } from "./service-registrations.ts";
import { createStatus } from "./status.ts";
import { createSystem } from "./system.ts";
import { createVariables } from "./variables.ts";

export interface RegionParts {
  readonly config: ServerSettings;
  readonly replica: Replica;
  readonly writer: Writer;
  /** Absent: the region has no keyring, and variables are kept as they are. */
  readonly keys?: RegionKeys | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly clientCalls: RegionServices["clientCalls"];
  readonly serverCalls: RegionServices["serverCalls"];
  /** Where this server keeps snapshots and a journal of its own. */
  readonly store?: LocalStore | undefined;
  readonly feed: Feed;
  /** Of the bootstrap that an operator lets be done again; 0 for none. */
  resetIndex(): Promise<number>;
  /** Whether all servers of the region know writes that are kept for other regions. */
  keepsWrites(): boolean;
  readonly route: Forward;
  /** gRPC addresses of the region's live servers. */
  peers(): string[];
  /** Regions with a live server. */
  regions(): readonly string[];
}

/** The services of this region, done here; with access control on, for those who may. */
export function localServices({
  config,
  replica,
  writer: logWriter,
  keys,
  clock,
  random,
  logger,
  clientCalls,
  serverCalls,
  store,
  feed,
  resetIndex,
  keepsWrites,
  route,
  peers,
  regions,
}: RegionParts): RegionServices {
  const reader = createReader(replica, clock, () => random.fraction());
  const limits = {
    defaults: { region: config.region, priority: config.server.jobDefaultPriority },
    validation: {
      ...DEFAULT_LIMITS,
      priorityMax: config.server.jobMaxPriority,
      countMax: config.server.jobMaxCount,
      cronError,
    },
    sourceBytesMax: config.server.jobMaxSourceBytes,
    neighbours: {
      consul: config.consul !== undefined,
      vault: config.vault !== undefined,
      vaultIdentity: config.vaultIdentity,
    },
  };
  const { view } = replica;
  const upToDate = (timeoutMs: number) => catchUp(replica, false, timeoutMs, clock);
  const admitting = admittingWriter(logWriter, { config, view }, upToDate);
  const isAuthoritative = config.acl.enabled && config.acl.authoritativeRegion === config.region;
  const writer = isAuthoritative ? recordingRevisions(admitting, view, config.region, random) : admitting;
  const callers = new Callers(view, clock, keys?.identities);
  const asServer = (name: string) => route(name, config.acl.replicationToken);
  const services: RegionServices = {
    jobs: {
      ...createJobReads(reader),
      ...createJobVersions(reader, writer, clock),
      ...createJobScaling(reader, writer),
      ...createJobWrites(
        reader,
        writer,
        limits,
        clock,
        random,
        createJobRollouts(reader, writer, config.region, asServer),
      ),
    },
    deployments: createDeployments(reader, writer),
    evaluations: createEvaluations(reader, writer),
    events: createEvents(replica, clock, store),
    allocations: createAllocations(reader, writer),
    nodes: createNodes(reader, writer),
    namespaces: createNamespaces(reader, writer, config.region),
    nodePools: createNodePools(reader, writer, config.region),
    system: createSystem(replica, writer, clock, logger),
    variables: createVariables(reader, writer, keys?.keyring ?? IN_CLEAR),
    search: createSearch(reader),
    clientCalls,
    serverCalls,
    operator: createOperator(reader, writer, replica, `${config.name}.${config.region}`),
    scaling: createScaling(reader),
    services: createServiceRegistrations(reader, writer),
    federation: {
      ...feed,
      ...createQueuedWrites({ reader, writer, replica, callers, clock, keepsWrites, services: () => checked }),
    },
    status: createStatus(view, clock, { peers, regions }),
    acl: config.acl.enabled
      ? createAcl({
          reader,
          writer,
          callers,
          keyring: keys?.keyring,
          config: config.acl,
          region: config.region,
          regions,
          route,
          resetIndex,
          clock,
          random,
        })
      : WITHOUT_ACL,
    keyring:
      keys === undefined
        ? WITHOUT_KEYRING
        : createKeyring({
            config: config.keyring,
            introduction: config.server.introduction,
            reader,
            writer,
            ...keys,
            clock,
            random,
          }),
  };
  const checked = config.acl.enabled
    ? guarded(withSharedPlaces(services, { config, view, route }), { callers, view, clock, catchUp: upToDate })
    : services;
  return checked;
}

const WITHOUT_ACL = refusing(new SteppeError("invalid", "ACL support disabled")).acl;
const WITHOUT_KEYRING = refusing(new SteppeError("refused", "this region has no keyring")).keyring;

function refusing(error: SteppeError): RegionServices {
  return mapRegionServices(
    () => () => Promise.reject(error),
    () => () => {
      throw error;
    },
  );
}
