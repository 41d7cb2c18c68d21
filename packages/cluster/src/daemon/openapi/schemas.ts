// The schemas of the control API's bodies. Operation schemas are generated from `OPERATIONS`. The compiler checks the
// fields of the other schemas against their types.
import type { ContainerSettings, NetworkSettings, Performed } from "../../cluster-handle.ts";
import type { DiskHit, FileDamage } from "../../disks/disks.ts";
import type { Fault } from "../../faults/active-faults.ts";
import type { ComposeContainer, ComposeCopy, ComposeService } from "../../faults/compose-services.ts";
import { OPERATION_KINDS, OPERATIONS, type OperationKind } from "../../faults/operations.ts";
import { VALUE_TYPES } from "../../faults/parameters.ts";
import type { Shutdown } from "../../faults/shutdown.ts";
import type { AllocationChanges } from "../../ledger/allocations.ts";
import type { Effect } from "../../ledger/observe.ts";
import type { Unreachable } from "../../ledger/reachability.ts";
import type { SchedulingEffect } from "../../ledger/scheduling.ts";
import type { Finding, LedgerSummary, WriteCounts } from "../../ledger/summary.ts";
import type { ClusterEvent, ClusterStatus, ProcessStatus } from "../controls.ts";
import {
  BOOLEAN,
  described,
  type Fields,
  INTEGER,
  listOf,
  NUMBER,
  object,
  objectOf,
  optional,
  ref,
  type Schema,
  STRING,
} from "./json-schema.ts";

const TIME: Schema = { type: "string", format: "date-time" };

const WRITE_COUNTS: Fields<WriteCounts> = {
  acknowledged: described("The sum of confirmed, lost, doubled and unchecked.", INTEGER),
  confirmed: INTEGER,
  lost: described("The region responds, but no longer has these writes.", INTEGER),
  doubled: described("Retries that were applied as a second write.", INTEGER),
  unchecked: described("The region is unavailable, or there is no evidence either way.", INTEGER),
};

/** All component schemas of the OpenAPI document, by name. */
export function schemas(): Record<string, Schema> {
  const mapping = Object.fromEntries(OPERATION_KINDS.map((kind) => [kind, ref(nameOf(kind)).$ref]));
  return {
    Operation: {
      oneOf: OPERATION_KINDS.map((kind) => ref(nameOf(kind))),
      discriminator: { propertyName: "kind", mapping },
    },
    ...Object.fromEntries(OPERATION_KINDS.map((kind) => [nameOf(kind), operationSchema(kind)])),
    ...STATUS,
    ...REPORT,
    Error: object({ error: STRING }),
  };
}

/** The name of an operation's schema, such as `ApiDelayOperation` for `api-delay`. */
function nameOf(kind: OperationKind): string {
  return `${kind.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase())}Operation`;
}

function operationSchema(kind: OperationKind): Schema {
  const { summary, parameters } = OPERATIONS[kind];
  const fields = parameters.map(({ field, type, help, isRequired, default: fallback }) => {
    const schema = described(help, { ...VALUE_TYPES[type].schema, default: fallback });
    return [field, isRequired ? schema : optional(schema)];
  });
  return described(summary, object({ kind: { type: "string", enum: [kind] }, ...Object.fromEntries(fields) }));
}

const STATUS: Readonly<Record<string, Schema>> = {
  ClusterStatus: objectOf<ClusterStatus>({
    regions: listOf(ref("Region")),
    links: described("The rules of the active network faults.", listOf(ref("Link"))),
    faults: listOf(ref("Fault")),
    operations: described("The kinds of operation that this cluster supports.", listOf(STRING)),
    containers: optional(ref("ContainerSettings")),
    network: optional(ref("NetworkSettings")),
    lossyDisks: optional(described("Whether it supports power-loss.", BOOLEAN)),
    networkName: optional(described("The Docker network of a cluster in containers.", STRING)),
    composeServices: optional(listOf(ref("ComposeService"))),
    composeCopy: optional(ref("ComposeCopy")),
    leaks: described("The ways round partition and degrade that exist now.", listOf(STRING)),
    warnings: listOf(STRING),
  }),
  Region: objectOf<ClusterStatus["regions"][number]>({
    name: STRING,
    leader: optional(described("The ID of the server that leads it.", STRING)),
    parts: listOf(ref("Process")),
  }),
  Process: objectOf<ProcessStatus>({
    id: described("Such as eu/server-1.", STRING),
    role: described("nats, server, worker, or client for a node agent.", STRING),
    state: described("starting, running, paused, stopped, killed, crashed, frozen or failed.", STRING),
    pid: optional(INTEGER),
    http: described("The URL of its Nomad API, which is stable across restarts. Empty if it has none.", STRING),
    directHttp: described("The same API without the proxy, so that API faults do not affect it.", STRING),
    rpc: described("The host and port at which other processes reach it.", STRING),
    logFile: STRING,
  }),
  ComposeService: objectOf<ComposeService>({
    name: STRING,
    region: optional(described("Absent if it is outside all faults.", STRING)),
    machine: optional(described("Its name in faults, such as eu/service:db.", STRING)),
    instanceOf: optional(described("Its steppe.service label.", STRING)),
    replicas: INTEGER,
    completes: described("Another service waits for it to complete.", BOOLEAN),
    port: optional(described("The port that probes and workloads connect to.", INTEGER)),
    published: described(
      "Its fixed TCP ports on this machine. The actual one differs if the wanted one was in use.",
      listOf(object({ wanted: INTEGER, actual: INTEGER })),
    ),
    publishedUdp: optional(described("The same for UDP.", listOf(object({ wanted: INTEGER, actual: INTEGER })))),
    liveCopies: optional(described("The paths that were copied for it while they were in use.", listOf(STRING))),
  }),
  ComposeCopy: objectOf<ComposeCopy>({
    name: described("The copy's project name, for COMPOSE_PROJECT_NAME.", STRING),
    file: optional(described("The copy's Compose file, without its secrets.", STRING)),
    original: optional(described("The name of the project that was copied.", STRING)),
  }),
  ComposeContainer: objectOf<ComposeContainer>({
    name: STRING,
    service: STRING,
    machine: optional(described("Its name in faults, such as eu/service:db/1.", STRING)),
    state: described("running, paused, restarting, created, completed (with exit code 0) or exited.", STRING),
    health: optional(described("starting, healthy or unhealthy.", STRING)),
    restarts: optional(described("How often its restart policy has started it again since its last crash.", INTEGER)),
    startedAt: optional(described("When it last started, in ISO 8601.", STRING)),
    exitedAt: optional(described("When it last exited, in ISO 8601.", STRING)),
    address: optional(described("The last that it had on the first of its networks.", STRING)),
    port: optional(INTEGER),
  }),
  Link: objectOf<ClusterStatus["links"][number]>({
    from: described("A region, a process, or * for all others.", STRING),
    to: described("A region, a process, or * for all others.", STRING),
    cut: BOOLEAN,
    latencyMs: NUMBER,
    jitterMs: NUMBER,
    loss: described("From 0 to 1.", NUMBER),
    rate: optional(described("The limit in bytes per second.", INTEGER)),
    reachesTasks: described("False if it affects only Steppe's own connections.", BOOLEAN),
  }),
  Fault: objectOf<Fault>({
    id: described("Pass this to undo.", INTEGER),
    operation: ref("Operation"),
    parts: described("The IDs of the processes that it still affects.", listOf(STRING)),
    containers: optional(described("The names of the joined containers that it hit.", listOf(STRING))),
    hits: optional(described("How many requests an API fault has affected.", INTEGER)),
    diskHits: optional(described("The calls that have met a slow, full or failing disk.", listOf(ref("DiskHit")))),
  }),
  DiskHit: objectOf<DiskHit>({
    machine: STRING,
    allocation: optional(described("Its ID. Absent for a volume, and for Steppe's own files.", STRING)),
    path: described("The file of the last call.", STRING),
    isOfSteppe: optional(BOOLEAN),
    calls: INTEGER,
    syncsWithData: optional(described("For failed syncs: how many were of a file with unsynced data.", INTEGER)),
  }),
  ContainerSettings: objectOf<ContainerSettings>({
    dockerJobs: optional(BOOLEAN),
    diskSizeMb: optional(INTEGER),
    image: optional(STRING),
    compose: optional(listOf(STRING)),
    composeRegions: optional({ type: "object", additionalProperties: STRING }),
    composeProfiles: optional(listOf(STRING)),
    composeMounts: optional({ type: "object", additionalProperties: STRING }),
    composeDns: optional(STRING),
  }),
  NetworkSettings: objectOf<NetworkSettings>({
    latency: optional(described("The standing latencies, as given to `up -latency`.", STRING)),
  }),
};

const LAST_WRITES = listOf(object({ machine: STRING, allocation: optional(STRING), path: STRING, time: TIME }));

const PERFORMED = {
  fault: optional(ref("Fault")),
  stoppedAt: optional(described("For crash, power-loss and freeze: the instant at which all targets stopped.", TIME)),
  stoppingAt: optional(described("When they began to stop, which for containers is before stoppedAt.", TIME)),
  shutdowns: optional(
    described(
      "For stop and restart of a Compose service: how each container that was running exited.",
      listOf(
        objectOf<Shutdown>({
          container: STRING,
          signal: STRING,
          graceMs: INTEGER,
          durationMs: INTEGER,
          exitCode: INTEGER,
          wasKilled: described("The grace period ran out, so Docker killed the container.", BOOLEAN),
        }),
      ),
    ),
  ),
  damage: optional(described("For power-loss and corrupt: the files that lost something.", listOf(ref("FileDamage")))),
  lastWrites: optional(
    described("For power-loss: when tasks and Compose services last wrote to its disks.", LAST_WRITES),
  ),
  uncovered: optional(
    described(
      "For a disk fault: the data of Compose services that it could not affect.",
      listOf(object({ mount: optional(STRING), reason: STRING, lastWrites: optional(LAST_WRITES) })),
    ),
  ),
};

const REPORT: Readonly<Record<string, Schema>> = {
  Performed: objectOf<Performed>(PERFORMED),
  ClusterEvent: objectOf<ClusterEvent>({
    id: INTEGER,
    time: TIME,
    operation: ref("Operation"),
    ...PERFORMED,
    lines: described("The report as text: what was done, what changed, and what did not.", listOf(STRING)),
    briefLines: optional(described("A shorter form of lines, whose wording may change.", listOf(STRING))),
    effects: listOf(ref("Effect")),
    unreachable: described("No running server of one region reaches the other.", listOf(ref("Unreachable"))),
    partlyUnreachable: described("Only this server does not reach the other region.", listOf(ref("Unreachable"))),
    running: listOf(ref("AllocationChanges")),
    containers: described("The names of the joined containers that the fault hit.", listOf(STRING)),
    restoredContainers: described("Those that the operation brought back from a crash or freeze.", listOf(STRING)),
    failoverJobs: described("The IDs of the jobs that have failover enabled.", listOf(STRING)),
    unreadyNodes: described("Nodes that should have become ready after a recovery, but did not.", listOf(STRING)),
    ledger: ref("LedgerSummary"),
  }),
  FileDamage: objectOf<FileDamage>({
    machine: described("Such as eu/client-1, or eu/service:db/1.", STRING),
    path: described(
      "Relative to the process's data directory. In a volume, the path at which its user sees it.",
      STRING,
    ),
    effect: described("lost writes, lost file, lost rename, lost removal, flipped or truncated.", STRING),
    bytes: described("How many of its bytes were lost or changed.", INTEGER),
    isOfSteppe: optional(described("The file is Steppe's own, and not data of a service.", BOOLEAN)),
    isKeptByExt4: optional(described("It lost a change of its name that the option ext4 would have kept.", BOOLEAN)),
    hasFailedSync: optional(described("It lost data whose sync fail-disk had failed.", BOOLEAN)),
    wasEverSynced: optional(described("A program had tried to sync it at some time.", BOOLEAN)),
  }),
  Effect: objectOf<Effect>({
    region: STRING,
    isWritable: described("It accepted a write after the operation.", BOOLEAN),
    wasWritable: BOOLEAN,
    longestPauseMs: described("The longest outage of its writes, including one that has not ended.", NUMBER),
    longestGapMs: described("The longest time without an acknowledged write, even if it was no outage.", NUMBER),
    acknowledged: described("The number of test writes that it acknowledged.", INTEGER),
    leader: optional(STRING),
    formerLeader: optional(STRING),
    refusal: optional(described("The error of the last failed write.", STRING)),
    isDenied: described("Access control rejected the test writes, so the other fields say nothing.", BOOLEAN),
    silentServers: described("Running servers that acknowledged no write after the operation.", listOf(STRING)),
    lost: optional(described("Acknowledged writes newly found to be lost. Absent if it is unavailable.", INTEGER)),
    scheduling: optional(ref("SchedulingEffect")),
  }),
  SchedulingEffect: objectOf<SchedulingEffect>({
    isScheduling: described("It could schedule after the operation.", BOOLEAN),
    wasScheduling: BOOLEAN,
    longestPauseMs: described("The longest pause in its scheduling, including one that has not ended.", NUMBER),
    problem: optional(described("Why it cannot schedule.", STRING)),
    remedy: optional(described("What to do about the problem.", STRING)),
  }),
  Unreachable: objectOf<Unreachable>({
    from: STRING,
    to: STRING,
    answer: described("The error message, or `no response`.", STRING),
  }),
  AllocationChanges: objectOf<AllocationChanges>({
    region: STRING,
    before: optional(described("Allocations with a running task. Absent if the tasks could not be listed.", INTEGER)),
    after: optional(INTEGER),
    ranOn: described("Those that kept running.", INTEGER),
    unattended: described("Those of ranOn whose node agent stopped running.", INTEGER),
    ended: INTEGER,
    restarted: INTEGER,
    frozen: INTEGER,
    thawed: INTEGER,
    started: INTEGER,
  }),
  LedgerSummary: objectOf<LedgerSummary>({
    ...WRITE_COUNTS,
    regions: listOf(ref("RegionWrites")),
    findings: listOf(ref("Finding")),
  }),
  RegionWrites: objectOf<LedgerSummary["regions"][number]>({
    region: STRING,
    ...WRITE_COUNTS,
    wasAsked: optional(described("False if the region was unavailable.", BOOLEAN)),
  }),
  Finding: objectOf<Finding>({
    kind: described("lost, doubled or unchecked.", STRING),
    region: STRING,
    time: described("When the first of these writes was made.", TIME),
    text: STRING,
  }),
};
