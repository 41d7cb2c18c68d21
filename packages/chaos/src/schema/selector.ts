// Where an operation takes the name of a region or process, a step may name a job or a service instead.
import { type Operation, regionLedBy } from "@steppe/cluster";

/**
 * `job:NAME`, `service:NAME`, or `holder:WORKLOAD` for the instance that holds the role of an exclusive workload.
 * Optionally followed by `|passing`, `|region` or `|servers`, `@REGION` and `#N`. Or `REGION/leader`.
 */
export interface Selector {
  readonly text: string;
  readonly type: "job" | "service" | "holder" | "leader";
  readonly name: string;
  /** Only the instances whose checks all pass. */
  readonly isPassing: boolean;
  /** What each matching allocation stands for: its node, its whole region, or that region's servers. */
  readonly extent: "node" | "region" | "servers";
  readonly region: string | undefined;
  /** Only this one of the matching allocations, counted from 1. */
  readonly position: number | undefined;
}

const SELECTOR = /^(job|service|holder):([^|@#]+)(\|passing)?(?:\|(region|servers))?(?:@([^|@#]+))?(?:#([1-9]\d*))?$/;

/** Undefined for a region or process. Throws if it is malformed. */
export function parseSelector(text: string): Selector | undefined {
  const led = regionLedBy(text);
  if (led !== undefined)
    return { text, type: "leader", name: led, isPassing: false, extent: "node", region: led, position: undefined };
  if (!/^(job|service|holder):/.test(text)) return undefined;
  const [, type, name = "", passing, extent = "node", region, position] = SELECTOR.exec(text) ?? [];
  if (type === undefined || (type !== "service" && passing !== undefined)) {
    const rest = "[|region or |servers][@REGION][#N]";
    throw new Error(
      `invalid target ${text}: expected job:NAME${rest} or service:NAME[|passing]${rest} or holder:WORKLOAD`,
    );
  }
  return {
    text,
    type: type as Selector["type"],
    name,
    isPassing: Boolean(passing),
    extent: extent as Selector["extent"],
    region,
    position: position ? Number(position) : undefined,
  };
}

/** The operation's target, and the other end of a network fault. */
export function endsOf(operation: Operation): string[] {
  if (!("target" in operation)) return [];
  return "from" in operation && operation.from !== undefined ? [operation.target, operation.from] : [operation.target];
}

export function selectorsOf(operation: Operation): Selector[] {
  return endsOf(operation).flatMap((name) => parseSelector(name) ?? []);
}

/** One operation for each name that replaces its target, and each that replaces its other end. */
export function withEnds(operation: Operation, replace: (name: string) => readonly string[]): Operation[] {
  if (!("target" in operation)) return [operation];
  const [, other] = endsOf(operation);
  return replace(operation.target).flatMap((target) =>
    other === undefined ? { ...operation, target } : replace(other).map((from) => ({ ...operation, target, from })),
  );
}
