// What a local cluster does to the link between two regions: its standing latency, and its network faults.
import type { ClusterStatus } from "@steppe/cluster";
import { parseLatency, VALUE_TYPES } from "@steppe/cluster/operations";
import { counted } from "@steppe/model/text";

type Rule = ClusterStatus["links"][number];

export interface Condition {
  /** Fits on the map. */
  readonly label: string;
  readonly description: string;
}

export function conditionsOf(
  status: Pick<ClusterStatus, "links" | "network">,
  one: string,
  other: string,
): Condition[] {
  const ms = parseLatency(status.network?.latency ?? "0")(one, other);
  const standing = ms > 0 ? [{ label: `${ms} ms`, description: `standing latency of ${ms} ms each way` }] : [];
  const faults = status.links.flatMap((rule) => {
    const isForward = covers(rule, one, other);
    const isBothWays = status.links.some((it) => isReverse(rule, it));
    if (isForward) return faultOf(rule, isBothWays ? "" : `only from ${one} to ${other}`);
    return covers(rule, other, one) && !isBothWays ? faultOf(rule, `only from ${other} to ${one}`) : [];
  });
  return [...standing, ...faults];
}

/** Also if it names only one process of a region. */
function covers(rule: Rule, from: string, to: string): boolean {
  const isIn = (name: string, region: string) => name === "*" || name.split("/")[0] === region;
  return isIn(rule.from, from) && isIn(rule.to, to);
}

function isReverse(rule: Rule, other: Rule): boolean {
  return other.from === rule.to && other.to === rule.from && kindOf(other) === kindOf(rule);
}

function kindOf({ cut, reachesTasks }: Rule): string {
  if (cut) return reachesTasks ? "partition" : "cut";
  return reachesTasks ? "degrade" : "slow";
}

function faultOf(rule: Rule, direction: string): Condition {
  const { from, to, latencyMs, jitterMs, loss, rate, reachesTasks } = rule;
  const processes = [from, to].filter((name) => name.includes("/")).join(" and ");
  const details = [
    processes && `only for ${processes}`,
    direction,
    (latencyMs > 0 || jitterMs > 0) && `${latencyMs} ms${jitterMs > 0 ? ` ± ${jitterMs} ms` : ""} added each way`,
    loss > 0 && `${VALUE_TYPES.share.format(loss)} loss`,
    rate !== undefined && `at most ${counted(rate, "byte")} per second`,
    reachesTasks ? "affects tasks too" : "does not affect tasks",
  ];
  const label = `${kindOf(rule)}${latencyMs > 0 ? ` +${latencyMs} ms` : ""}`;
  return {
    label: processes ? `partial ${kindOf(rule)}` : label,
    description: `${kindOf(rule)}: ${details.filter(Boolean).join(", ")}`,
  };
}
