// Network faults. The links' rules (what to drop or delay) are recomputed from all active faults, so each fault can be
// undone independently.
import type { LinkQuality, PacketQuality, Rule } from "../../links/rules.ts";
import { type Applied, type Context, type Family, TARGET, type Targeted } from "../declaration.ts";
import { type Parameter, VALUE_TYPES } from "../parameters.ts";

/** The fields of `partition` and `cut`. */
type Partition<Kind extends string> = Targeted<Kind> & { readonly from?: string; readonly oneWay?: boolean };
/** The fields of `degrade` and `slow`. */
type Degradation<Kind extends string, Quality> = Targeted<Kind> & { readonly from: string } & Partial<Quality>;

/** A network fault. `partition` and `degrade` act on all packets; `cut` and `slow` only on Steppe's own connections. */
export type LinkFault =
  | Partition<"partition">
  | Degradation<"degrade", PacketQuality>
  | Partition<"cut">
  | Degradation<"slow", LinkQuality>;

const LEAKS_MAX = 4;

const ON_LINKS = {
  group: "Network",
  scope: "links",
  apply: inject,
  fault: { effect: "links", undo, restore },
} as const;

const PARTITION: readonly Parameter[] = [
  TARGET,
  { field: "from", flag: "from", type: "name", help: "Partition it only from this region or process." },
  {
    field: "oneWay",
    flag: "one-way",
    type: "switch",
    default: false,
    help: "Drop only inbound traffic: the target can still send.",
  },
];
const OTHER_END: Parameter = {
  field: "from",
  type: "name",
  isRequired: true,
  help: "The region or process at the other end of the link.",
};
const LATENCY: Parameter = {
  field: "latencyMs",
  flag: "latency",
  type: "latency",
  default: 0,
  help: "Latency to add in each direction.",
};
const LOSS: Parameter = {
  field: "loss",
  flag: "loss",
  type: "share",
  default: 0,
  help: "Percentage of packets to lose.",
};

export const LINK_FAULTS: Family<LinkFault> = {
  partition: {
    ...ON_LINKS,
    summary: "Drop all packets between the target and all others, including those of tasks.",
    parameters: PARTITION,
    describe: describePartition,
    rules: (operation) => partitionRules(operation).map(forAllPackets),
    needsNetwork: true,
    takesServices: true,
    mistake: sameProcess,
  },
  degrade: {
    ...ON_LINKS,
    summary: "Delay, lose or throttle all packets between two regions or processes, including those of tasks.",
    parameters: [
      TARGET,
      OTHER_END,
      LATENCY,
      { field: "jitterMs", flag: "jitter", type: "latency", default: 0, help: "Vary the latency by up to this much." },
      LOSS,
      { field: "rate", flag: "rate", type: "count", help: "Bandwidth limit in each direction, in bytes per second." },
    ],
    describe: (operation) => `Degraded ${describeLink(operation)}.`,
    rules: ({ target, from, latencyMs = 0, jitterMs = 0, loss = 0, rate = Number.POSITIVE_INFINITY }) =>
      bothWays(target, from, { latencyMs, jitterMs, loss, rate }).map(forAllPackets),
    needsNetwork: true,
    takesServices: true,
    mistake: (it) =>
      it.latencyMs || it.jitterMs || it.loss || it.rate
        ? sameProcess(it)
        : "degrade requires a latency, jitter, loss or rate, such as -latency 80ms",
  },
  cut: {
    ...ON_LINKS,
    summary: "Partition only Steppe's own connections. Tasks still reach each other.",
    parameters: PARTITION,
    describe: describePartition,
    rules: partitionRules,
    counterpart: "partition",
    isRandomByDefault: true,
  },
  slow: {
    ...ON_LINKS,
    summary: "Add latency, packet loss or a bandwidth limit only to Steppe's own connections.",
    parameters: [
      TARGET,
      OTHER_END,
      LATENCY,
      LOSS,
      { field: "rate", flag: "rate", type: "count", help: "Bandwidth limit per connection, in bytes per second." },
    ],
    describe: (operation) => `Slowed ${describeLink(operation)}.`,
    rules: ({ target, from, latencyMs = 0, loss = 0, rate = Number.POSITIVE_INFINITY }) =>
      bothWays(target, from, { latencyMs, loss, rate }),
    counterpart: "degrade",
    isRandomByDefault: true,
  },
};

/** Nothing is awaited before `setRules`: between local processes, the fault takes effect synchronously. */
async function inject<Op extends LinkFault>(context: Context<Op>, fault: Applied<Op>): Promise<void> {
  const { links, faults } = context;
  const earlier = faults.rules.length;
  faults.add(fault);
  try {
    const leaks = (await links.setRules(faults.rules, faults.rules.slice(earlier))) ?? [];
    if (leaks.length > 0) throw noEffect(fault.operation, leaks);
  } catch (error) {
    // Ignore an error of the undo, so that it does not mask the original error.
    await undo(context, fault).catch(() => undefined);
    throw error;
  }
}

function noEffect({ kind, target }: LinkFault, leaks: readonly string[]): Error {
  const more = leaks.length > LEAKS_MAX ? [`and ${leaks.length - LEAKS_MAX} more`] : [];
  const listed = [...leaks.slice(0, LEAKS_MAX), ...more].join("; ");
  return new Error(`${kind} ${target} did not take effect, and was undone: ${listed}`);
}

async function restore<Op>({ links, faults }: Context<Op>, fault: Applied<Op>): Promise<void> {
  faults.add(fault);
  await links.setRules(faults.rules);
}

async function undo<Op>({ links, faults }: Context<Op>, { id }: Applied<Op>): Promise<void> {
  faults.remove(id);
  await links.setRules(faults.rules);
}

function partitionRules({ target, from = "*", oneWay }: Partition<string>): Rule[] {
  return oneWay ? [{ from, to: target, quality: "cut" }] : bothWays(target, from, "cut");
}

function bothWays(one: string, other: string, quality: Rule["quality"]): Rule[] {
  const inbound = { from: other, to: one, quality };
  // If both ends are the same, one rule covers both directions, and a second rule would add its latency and loss again.
  return one === other ? [inbound] : [inbound, { from: one, to: other, quality }];
}

function forAllPackets(rule: Rule): Rule {
  return { ...rule, reachesTasks: true };
}

function sameProcess({ kind, target, from = "*" }: Partition<string>): string | undefined {
  const isOneMachine = target === from && (target === "*" || target.includes("/"));
  return isOneMachine ? `${kind} requires two different ends, got ${target} twice` : undefined;
}

function describePartition({ target, from = "*", oneWay }: Partition<string>): string {
  return oneWay
    ? `Dropping all traffic to ${target} from ${named(from)}.`
    : `Partitioned ${target} from ${named(from)}.`;
}

function describeLink({
  target,
  from,
  latencyMs = 0,
  jitterMs,
  loss = 0,
  rate,
}: Degradation<string, PacketQuality>): string {
  return (
    `the link between ${target} and ${named(from)}: ${latencyMs} ms${jitterMs ? ` ± ${jitterMs} ms` : ""} each way, ` +
    `${VALUE_TYPES.share.format(loss)} packet loss${rate === undefined ? "" : `, at most ${rate} bytes per second`}`
  );
}

function named(name: string): string {
  return name === "*" ? "all others" : name;
}
