// Faults of the links between processes. The rules follow from the active faults, so each can be undone alone.
import type { LinkQuality, Rule } from "../../links/rules.ts";
import { type Applied, type Context, type Family, TARGET, type Targeted } from "../declaration.ts";
import { VALUE_TYPES } from "../parameters.ts";

/** A fault of the links between processes. */
export type LinkFault =
  | (Targeted<"cut"> & { readonly from?: string; readonly oneWay?: boolean })
  | (Targeted<"slow"> & { readonly from: string } & Partial<LinkQuality>);

const ON_LINKS = {
  group: "Network",
  scope: "links",
  apply: inject,
  fault: { effect: "links", undo, restore: inject },
} as const;

export const LINK_FAULTS: Family<LinkFault> = {
  cut: {
    ...ON_LINKS,
    summary: "Partition the target from all other processes. Clients can still reach its API and tasks.",
    parameters: [
      TARGET,
      { field: "from", flag: "from", type: "name", help: "Partition it only from this region or process." },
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
    isRandomByDefault: true,
  },
  slow: {
    ...ON_LINKS,
    summary: "Add latency, packet loss or a bandwidth limit between two regions or processes.",
    parameters: [
      TARGET,
      { field: "from", type: "name", isRequired: true, help: "The region or process at the other end of the link." },
      { field: "latencyMs", flag: "latency", type: "latency", default: 0, help: "Latency to add in each direction." },
      { field: "loss", flag: "loss", type: "share", default: 0, help: "Percentage of packets to lose." },
      { field: "rate", flag: "rate", type: "count", help: "Bandwidth limit per connection, in bytes per second." },
    ],
    describe: ({ target, from, latencyMs = 0, loss = 0, rate }) =>
      `Slowed the link between ${target} and ${named(from)}: ${latencyMs} ms each way, ${VALUE_TYPES.share.format(loss)} packet loss` +
      `${rate === undefined ? "" : `, at most ${rate} bytes per second`}.`,
    rules: ({ target, from, latencyMs = 0, loss = 0, rate = Number.POSITIVE_INFINITY }) =>
      bothWays(target, from, { latencyMs, loss, rate }),
    isRandomByDefault: true,
  },
};

/** Nothing is awaited before `setRules`: between local processes, the fault takes effect synchronously. */
async function inject<Op>({ links, faults }: Context<Op>, fault: Applied<Op>): Promise<void> {
  faults.add(fault);
  try {
    await links.setRules(faults.rules);
  } catch (error) {
    faults.remove(fault.id);
    throw error;
  }
}

async function undo<Op>({ links, faults }: Context<Op>, { id }: Applied<Op>): Promise<void> {
  faults.remove(id);
  await links.setRules(faults.rules);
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
