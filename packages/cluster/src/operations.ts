// Every operation on a cluster, declared once. The command and its help, the controls' API, the web page, scenario files
// and the library all read this table. It imports nothing of Node, because the page loads it too.
import { formatDuration } from "./duration.ts";
import type { LinkQuality, Rule } from "./network/network.ts";
import { type Parameter, VALUE_TYPES } from "./parameters.ts";
import type { Part, PartState, Role } from "./part.ts";

/** An operation on a region or part. */
interface Targeted<Kind extends string> {
  readonly kind: Kind;
  /** A region (`eu`) or a part (`eu/server-1`). */
  readonly target: string;
}

/** Limits which requests an API fault affects. By default it affects all, until it is undone. */
interface RequestFilter {
  /** Affect only this many requests. */
  readonly count?: number;
  /** Affect only requests whose path starts with this prefix. */
  readonly path?: string;
}

/** A fault or a recovery action as an object, such as `{ kind: "cut", target: "eu", from: "us" }`. */
export type Operation =
  | Targeted<"kill" | "stop" | "restart" | "pause" | "resume" | "crash" | "freeze" | "wipe" | "fill-disk">
  | Targeted<"drain" | "undrain">
  | (Targeted<"clock"> & { readonly offsetMs: number })
  | (Targeted<"cut"> & { readonly from?: string; readonly oneWay?: boolean })
  | (Targeted<"slow"> & { readonly from: string } & Partial<LinkQuality>)
  | (Targeted<"api-delay"> & RequestFilter & { readonly latencyMs: number })
  | (Targeted<"api-reset" | "api-refuse" | "api-lose-response"> & RequestFilter)
  | { readonly kind: "heal" }
  | { readonly kind: "undo"; readonly id: number };

/** The name of an operation, such as `crash` or `api-delay`. */
export type OperationKind = Operation["kind"];

export interface Declaration<Op = Operation> {
  readonly group: "Processes" | "Machines" | "Network" | "HTTP API" | "Regions" | "Recovery";
  readonly summary: string;
  readonly parameters: readonly Parameter[];
  /** What was done, as a sentence. It claims no effect: effects are observed. */
  describe(operation: Op): string;
  /** Of the target's parts, it acts on those with these roles, and in these states. Default: all. */
  readonly roles?: readonly Role[];
  readonly states?: readonly PartState[];
  /** It destroys data: it cannot be undone, and needs every part of the target in one of `states`. */
  readonly isDestructive?: boolean;
  readonly needsContainers?: boolean;
  /** Its effect on parts. With `revert`, it is a fault. */
  act?(parts: readonly Part[], operation: Op): Promise<unknown>;
  revert?(part: Part): Promise<unknown>;
  /** The fault is over for a part that leaves these states. Default: it lasts until it is undone. */
  readonly lastsWhile?: readonly PartState[];
  /** Its effect on links between parts. */
  rules?(operation: Op): readonly Rule[];
  /** Its effect on clients' requests. */
  readonly requests?: "delay" | "reset" | "refuse" | "lose-response";
  /** Whether its target, a whole region, is draining afterwards. */
  readonly drains?: boolean;
}

const DOWN: readonly PartState[] = ["stopped", "killed", "crashed", "failed"];
const STALLED: readonly PartState[] = ["paused", "frozen"];
/** Who depends on others ends before them. */
export const STOP_ORDER: readonly Role[] = ["client", "worker", "server", "nats"];

const TARGET: Parameter = { field: "target", type: "name", isRequired: true, help: "The region or part to act on." };
const REGION: Parameter = { ...TARGET, help: "The region to act on." };
const FILTER: readonly Parameter[] = [
  {
    field: "count",
    flag: "count",
    type: "count",
    help: "Affect only the next N requests. Default: all, until the fault is undone.",
  },
  { field: "path", flag: "path", type: "path", help: "Affect only requests whose path starts with this prefix." },
];

const TAKES_DOWN = {
  parameters: [TARGET],
  // A part that is frozen while it is down is still down afterwards.
  lastsWhile: [...DOWN, "frozen"],
  revert: (part: Part) => part.start(),
} as const;
const STALLS = { parameters: [TARGET], lastsWhile: STALLED, revert: (part: Part) => part.resume() } as const;
const HITS_REQUESTS = {
  group: "HTTP API",
  roles: ["server", "client"],
  parameters: [TARGET, ...FILTER],
} as const;

const TABLE: { readonly [Kind in OperationKind]: Declaration<Operation & { readonly kind: Kind }> } = {
  kill: {
    ...TAKES_DOWN,
    group: "Processes",
    summary: "Kill the process (SIGKILL). A node agent's tasks may keep running.",
    describe: ({ target }) => `Killed ${target}.`,
    act: (parts) => onEach(parts, (part) => part.kill()),
  },
  stop: {
    ...TAKES_DOWN,
    group: "Processes",
    summary: "Shut the process down gracefully (SIGTERM).",
    describe: ({ target }) => `Stopped ${target}.`,
    act: stopInOrder,
  },
  pause: {
    ...STALLS,
    group: "Processes",
    summary: "Suspend the process. Its connections stay open, but it does not respond.",
    states: ["running"],
    describe: ({ target }) => `Paused ${target}.`,
    act: (parts) => onEach(parts, (part) => part.pause()),
  },
  crash: {
    ...TAKES_DOWN,
    group: "Machines",
    summary: "Simulate a machine crash: kill the process and its tasks. Data on disk is kept.",
    describe: ({ target }) => `Crashed ${target}.`,
    act: (parts) => onEach(parts, (part) => part.crash()),
  },
  freeze: {
    ...STALLS,
    group: "Machines",
    summary: "Simulate a hung machine: suspend the process and its tasks.",
    states: ["running", "paused", "stopped", "killed", "failed"],
    describe: ({ target }) => `Froze ${target}.`,
    act: (parts) => onEach(parts, (part) => part.freeze()),
  },
  wipe: {
    group: "Machines",
    summary: "Delete all data on disk. The target must be stopped, killed or crashed first.",
    parameters: [TARGET],
    states: DOWN,
    isDestructive: true,
    describe: ({ target }) => `Deleted the data of ${target}.`,
    act: (parts) => onEach(parts, (part) => part.wipe()),
  },
  clock: {
    group: "Machines",
    summary: "Shift the wall clock. Containers only.",
    parameters: [
      TARGET,
      {
        field: "offsetMs",
        flag: "offset",
        type: "offset",
        isRequired: true,
        help: "Offset from the real time. A negative value, such as -90s, sets the clock back.",
      },
    ],
    roles: ["server", "worker", "client"],
    needsContainers: true,
    describe: ({ target, offsetMs }) =>
      `Set the clock of ${target} ${formatDuration(Math.abs(offsetMs))} ${offsetMs < 0 ? "behind" : "ahead"}.`,
    act: (parts, { offsetMs }) => onEach(parts, async (part) => await part.setClock?.(offsetMs)),
    revert: async (part) => await part.setClock?.(0),
  },
  "fill-disk": {
    group: "Machines",
    summary: "Fill the disk, so that writes fail with ENOSPC. Containers only.",
    parameters: [TARGET],
    roles: ["nats", "server", "client"],
    needsContainers: true,
    describe: ({ target }) => `Filled the disk of ${target}.`,
    act: (parts) => onEach(parts, async (part) => await part.setDiskFull?.(true)),
    revert: async (part) => await part.setDiskFull?.(false),
  },
  cut: {
    group: "Network",
    summary: "Partition the target from all other parts. Clients can still reach its API and tasks.",
    parameters: [
      TARGET,
      { field: "from", flag: "from", type: "name", help: "Partition it only from this region or part." },
      {
        field: "oneWay",
        flag: "one-way",
        type: "switch",
        default: false,
        help: "Drop only inbound traffic: the target can still send.",
      },
    ],
    describe: ({ target, from = "*", oneWay }) =>
      oneWay ? `Dropping all traffic to ${target} from ${named(from)}.` : `Partitioned ${target} from ${named(from)}.`,
    rules: ({ target, from = "*", oneWay }) =>
      oneWay ? [{ from, to: target, quality: "cut" }] : bothWays(target, from, "cut"),
  },
  slow: {
    group: "Network",
    summary: "Add latency, packet loss or a bandwidth limit between two regions or parts.",
    parameters: [
      TARGET,
      { field: "from", type: "name", isRequired: true, help: "The region or part at the other end of the link." },
      { field: "latencyMs", flag: "latency", type: "latency", default: 0, help: "Latency to add in each direction." },
      { field: "loss", flag: "loss", type: "share", default: 0, help: "Percentage of packets to lose." },
      { field: "rate", flag: "rate", type: "count", help: "Bandwidth limit per connection, in bytes per second." },
    ],
    describe: ({ target, from, latencyMs = 0, loss = 0, rate }) =>
      `Slowed the link between ${target} and ${named(from)}: ${latencyMs} ms each way, ${VALUE_TYPES.share.format(loss)} packet loss` +
      `${rate === undefined ? "" : `, at most ${rate} bytes per second`}.`,
    rules: ({ target, from, latencyMs = 0, loss = 0, rate = Number.POSITIVE_INFINITY }) =>
      bothWays(target, from, { latencyMs, loss, rate }),
  },
  "api-delay": {
    ...HITS_REQUESTS,
    summary: "Delay requests to the target's HTTP API.",
    parameters: [
      TARGET,
      { field: "latencyMs", flag: "latency", type: "latency", isRequired: true, help: "Delay to add to each request." },
      ...FILTER,
    ],
    requests: "delay",
    describe: (operation) => `Delaying ${matching(operation, "request")} by ${formatDuration(operation.latencyMs)}.`,
  },
  "api-reset": {
    ...HITS_REQUESTS,
    summary: "Reset the connection before the request reaches the agent.",
    requests: "reset",
    describe: (operation) => `Resetting the connection of ${matching(operation, "request")}.`,
  },
  "api-refuse": {
    ...HITS_REQUESTS,
    summary: "Reject requests with status 503 before they reach the agent.",
    requests: "refuse",
    describe: (operation) => `Refusing ${matching(operation, "request")}.`,
  },
  "api-lose-response": {
    ...HITS_REQUESTS,
    summary: "Apply a write, then drop its response and reset the connection.",
    requests: "lose-response",
    describe: (operation) => `Dropping the response to ${matching(operation, "write")}.`,
  },
  drain: {
    group: "Regions",
    summary: "Drain a region: move the allocations of jobs with failover to their other regions.",
    parameters: [REGION],
    drains: true,
    describe: ({ target }) => `Started draining ${target}.`,
  },
  undrain: {
    group: "Recovery",
    summary: "Stop draining a region.",
    parameters: [REGION],
    drains: false,
    describe: ({ target }) => `${target} is no longer draining.`,
  },
  restart: {
    group: "Recovery",
    summary: "Stop the target if it is running, then start it with its existing data.",
    parameters: [TARGET],
    describe: ({ target }) => `Restarted ${target}.`,
    async act(parts) {
      await stopInOrder(parts);
      await onEach(parts, (part) => part.start());
    },
  },
  resume: {
    group: "Recovery",
    summary: "Resume a paused or frozen target.",
    parameters: [TARGET],
    states: STALLED,
    describe: ({ target }) => `Resumed ${target}.`,
    act: (parts) => onEach(parts, (part) => part.resume()),
  },
  heal: {
    group: "Recovery",
    summary: "Undo all network and HTTP API faults.",
    parameters: [],
    describe: () => "Removed all network and API faults.",
  },
  undo: {
    group: "Recovery",
    summary: "Undo one fault by its ID, and leave the others active.",
    parameters: [{ field: "id", type: "count", isRequired: true, help: "The fault's ID, as listed by `status`." }],
    describe: ({ id }) => `Undid fault ${id}.`,
  },
};

export const OPERATIONS: Readonly<Record<OperationKind, Declaration>> = TABLE;

export const OPERATION_KINDS: readonly OperationKind[] = Object.keys(OPERATIONS) as OperationKind[];

export function describeOperation(operation: Operation): string {
  return OPERATIONS[operation.kind].describe(operation);
}

/** Whether it stays in effect, with an ID, and can be undone. */
export function isFault(kind: OperationKind): boolean {
  const { revert, drains = false } = OPERATIONS[kind];
  return revert !== undefined || drains || isLinkFault(kind);
}

/** Whether undoing it starts parts. */
export function takesDown(kind: OperationKind): boolean {
  return OPERATIONS[kind].revert === TAKES_DOWN.revert;
}

/** Whether `heal` undoes it. */
export function isLinkFault(kind: OperationKind): boolean {
  const { rules, requests } = OPERATIONS[kind];
  return rules !== undefined || requests !== undefined;
}

/** Acts on all at once. It waits for all even when one fails, so that nothing changes after the error is reported. */
export async function onEach(parts: readonly Part[], act: (part: Part) => Promise<unknown>): Promise<void> {
  const results = await Promise.allSettled(parts.map(act));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

export async function stopInOrder(parts: readonly Part[]): Promise<void> {
  for (const role of STOP_ORDER) {
    const ofRole = parts.filter((part) => part.role === role);
    await onEach(ofRole, (part) => part.stop());
  }
}

function bothWays(one: string, other: string, quality: Rule["quality"]): Rule[] {
  return [
    { from: other, to: one, quality },
    { from: one, to: other, quality },
  ];
}

function named(name: string): string {
  return name === "*" ? "all others" : name;
}

/** "the next 3 requests to eu under /v1/job/". */
function matching({ target, count, path }: Targeted<string> & RequestFilter, noun: string): string {
  const next = count === 1 ? `the next ${noun}` : `the next ${count} ${noun}s`;
  return `${count === undefined ? `every ${noun}` : next} to ${target}${path === undefined ? "" : ` under ${path}`}`;
}
