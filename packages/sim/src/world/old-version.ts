// Emulates the previous release by wrapping the current code: it announces its log version, and stops at newer data.

import type { RegionBus } from "@steppe/log";
import { BrokerDequeueRequest } from "@steppe/proto";
import { SUBJECTS } from "@steppe/server";
import { LOG_VERSION } from "@steppe/state";
import type { Parts } from "./parts.ts";

/** The previous release stops with this error at data that it does not understand. That does not fail the simulation. */
export class TooOldError extends Error {}

/** Wraps `apply` to act like the release whose log version is `version`. */
export function applyAs(version: number, apply: Parts["apply"]): Parts["apply"] {
  if (version === LOG_VERSION) return apply;
  return (state, index, entry) => {
    const raises = entry.Commands.flatMap(({ Kind }) => (Kind?.$case === "RaiseLogVersion" ? Kind.value.Version : []));
    const used = Math.max(state.logVersion, ...raises);
    if (used > version) throw new TooOldError(`the region uses log version ${used}`);
    return apply(state, index, entry);
  };
}

export function busAs(version: number, bus: RegionBus): RegionBus {
  if (version === LOG_VERSION) return bus;
  return {
    publish: (...args) => bus.publish(...args),
    request(subject, payload, ...rest) {
      if (subject !== SUBJECTS.dequeue) return bus.request(subject, payload, ...rest);
      const request = { ...BrokerDequeueRequest.decode(payload), LogVersion: version };
      return bus.request(subject, BrokerDequeueRequest.encode(request).finish(), ...rest);
    },
    subscribe: (...args) => bus.subscribe(...args),
    serve: (...args) => bus.serve(...args),
    close: () => bus.close(),
  };
}
