import { own, toJson } from "@steppe/model";
import { type Event, JobFailover } from "@steppe/proto";
import type { Changes } from "@steppe/state";

/** For each boolean field of a region's record: the event type when it becomes true, and when it becomes false. */
const SWITCHES = [
  ["Unreachable", "RegionUnreachable", "RegionReachable"],
  ["Failed", "RegionFailed", undefined],
  ["Draining", "RegionDraining", "RegionUndrained"],
] as const;

const LEASE_EVENTS: Record<string, string> = { held: "LeaseAcquired", stopping: "LeaseStopping", ended: "LeaseEnded" };

/** The events of the topics `Region` and `Failover`. */
export function failoverEvents({ index: Index, regions, failovers, singletons }: Changes): Event[] {
  const events: Event[] = [];
  for (const [Key, { before, after }] of regions) {
    const flipped = SWITCHES.filter(([field]) => after?.[field] !== (before?.[field] ?? false));
    const types = after ? flipped.flatMap(([field, on, off]) => (after[field] ? on : (off ?? []))) : ["RegionRemoved"];
    const Payload = `{"Region":${toJson("RegionRecord", after ?? before ?? {})}}`;
    for (const Type of types)
      events.push({ Topic: "Region", Type, Index, Key, Namespace: "", FilterKeys: [], Payload });
  }
  for (const { before, after } of failovers.values()) {
    const [was = [], is = []] = [before, after].map((it) => it?.Covers.map(({ Region }) => Region));
    const { Namespace = "", JobID = "" } = after ?? before ?? {};
    if (was.length + is.length === 0) continue;
    const Type = was.length === 0 ? "FailoverStarted" : is.length === 0 ? "FailoverEnded" : "FailoverUpdated";
    const Payload = `{"Failover":${toJson("JobFailover", after ?? JobFailover.create({ Namespace, JobID }))}}`;
    const FilterKeys = [...new Set([...was, ...is])];
    events.push({ Topic: "Failover", Type, Index, Key: JobID, Namespace, FilterKeys, Payload });
  }
  for (const { before, after } of singletons.values()) {
    if (after?.Ballot === undefined) continue;
    const isNews = before?.Status !== after.Status || before.Ballot?.Epoch !== after.Ballot.Epoch;
    const hasMissed = after.Missed.at(-1) !== before?.Missed.at(-1);
    const types = [...(isNews ? [own(LEASE_EVENTS, after.Status) ?? ""] : []), ...(hasMissed ? ["LaunchMissed"] : [])];
    const { Namespace, JobID: Key, Ballot } = after;
    const Payload = `{"Lease":${toJson("SingletonLease", after)}}`;
    for (const Type of types)
      events.push({ Topic: "Failover", Type, Index, Key, Namespace, FilterKeys: [Ballot.Holder], Payload });
  }
  return events;
}
