// Emulates older releases by wrapping the current code: they announce their version, and stop at or skip newer data.
import { SUBJECTS } from "@steppe/control";
import type { RegionBus } from "@steppe/log";
import { BrokerDequeueRequest, type Command, MemberList } from "@steppe/proto";
import { encodeSnapshot, LOG_VERSION, SnapshotRecords, type State } from "@steppe/state";
import type { Parts } from "./parts.ts";

/** An old release stops with this error at data that it does not understand. That does not fail the simulation. */
export class TooOldError extends Error {}

/**
 * Wraps `apply` to act like the release whose log format is `version`. Unlike the real release, the emulated version 1
 * supports ACLs, because every simulated region uses them.
 */
export function applyAs(version: number, apply: Parts["apply"]): Parts["apply"] {
  if (version === LOG_VERSION) return apply;
  let loaded: State | undefined;
  return (state, index, entry) => {
    if (state !== loaded) loadAs(version, state);
    loaded = state;
    for (const { Kind } of entry.Commands) {
      const isUnknown = Kind?.$case === "RaiseLogVersion" || (version === 1 && Kind?.$case === "RefuseQueuedWrite");
      if (isUnknown) throw new TooOldError(`entry ${index} has an unknown command`);
    }
    return apply(state, index, version === 1 ? { ...entry, Commands: entry.Commands.map(withoutKeys) } : entry);
  };
}

/** Emulates how `version` would have loaded a snapshot of this state: it rejects or drops unknown data. */
function loadAs(version: number, state: State): void {
  for (const { Kind } of new SnapshotRecords().read(Buffer.concat([...encodeSnapshot(state)]))) {
    if (Kind?.$case === "Header" && Kind.value.Format > 1) throw new TooOldError("the snapshot has an unknown format");
    const isMarker = Kind?.$case === "Acl" && Object.values(Kind.value).flat().length === 0;
    if (version === 1 && isMarker) throw new TooOldError("the snapshot has an unknown record");
  }
  if (version === 1) state.rootKeys.byId.clear();
}

function withoutKeys(command: Command): Command {
  const { Kind } = command;
  if (Kind?.$case === "Barrier") return { ...command, Kind: { ...Kind, value: { Keys: undefined } } };
  if (Kind?.$case !== "WriteVariable" || Kind.value.Variable === undefined) return command;
  const Variable = { ...Kind.value.Variable, Sealed: undefined };
  return { ...command, Kind: { ...Kind, value: { ...Kind.value, Variable } } };
}

export function busAs(version: number, bus: RegionBus): RegionBus {
  if (version === LOG_VERSION) return bus;
  return {
    publish(subject, payload) {
      if (subject !== "members") return bus.publish(subject, payload);
      const list = MemberList.decode(payload);
      for (const { Tags } of list.Members) Tags.log_version = String(version);
      bus.publish(subject, MemberList.encode(list).finish());
    },
    request(subject, payload, ...rest) {
      if (subject !== SUBJECTS.dequeue) return bus.request(subject, payload, ...rest);
      const request = { ...BrokerDequeueRequest.decode(payload), LogVersion: undefined };
      return bus.request(subject, BrokerDequeueRequest.encode(request).finish(), ...rest);
    },
    subscribe: (...args) => bus.subscribe(...args),
    serve: (...args) => bus.serve(...args),
    close: () => bus.close(),
  };
}
