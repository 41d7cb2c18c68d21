import type { Outcome, RaiseLogVersion } from "@steppe/proto";
import { refuseNewerLog } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, type Step } from "../step.ts";
import { loseIfAbandoned } from "./lost-allocations.ts";

/**
 * Raises the log version. A replica that cannot read the new version stops here, before it misreads later entries.
 * Builds before log version 5 stop because they do not know this command.
 */
export function raiseLogVersion(state: State, step: Step, { Version }: RaiseLogVersion): Outcome {
  refuseNewerLog(Version);
  step.changes.logVersion = true;
  state.useLogVersion(Math.max(state.logVersion, Version));
  // Earlier log versions did not mark the stopped allocations of down or purged nodes as lost.
  for (const allocation of state.allocations.byId.values()) loseIfAbandoned(state, step, allocation);
  return done(step);
}
