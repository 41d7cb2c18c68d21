import type { Outcome, RaiseLogVersion } from "@steppe/proto";
import { type LOG_FEATURES, logSupports, refuseNewerLog } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, type Step } from "../step.ts";
import { countInheritedChildren } from "./children.ts";
import { loseIfAbandoned } from "./lost-allocations.ts";
import { raiseSystemCounts } from "./system-counts.ts";

/**
 * Raises the log version. A replica that cannot read the new version stops here, before it misreads later entries.
 * Builds before log version 5 stop because they do not know this command.
 */
export function raiseLogVersion(state: State, step: Step, { Version }: RaiseLogVersion): Outcome {
  refuseNewerLog(Version);
  const before = state.logVersion;
  state.useLogVersion(Math.max(before, Version));
  const begins = (feature: keyof typeof LOG_FEATURES) => logSupports(Version, feature) && !logSupports(before, feature);
  if (begins("systemCount")) raiseSystemCounts(state, step);
  if (begins("children")) countInheritedChildren(state, step);
  // Earlier log versions did not mark the stopped allocations of down or purged nodes as lost.
  for (const allocation of state.allocations.byId.values()) loseIfAbandoned(state, step, allocation);
  return done(step);
}
