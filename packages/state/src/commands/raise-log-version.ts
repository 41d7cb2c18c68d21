import type { Outcome, RaiseLogVersion } from "@steppe/proto";
import { refuseNewerLog } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, type Step } from "../step.ts";
import { loseIfAbandoned } from "./lost-allocations.ts";

/** Stops a replica that would misread the entries that follow. Builds before version 5 stop at the unknown command. */
export function raiseLogVersion(state: State, step: Step, { Version }: RaiseLogVersion): Outcome {
  refuseNewerLog(Version);
  step.changes.logVersion = true;
  state.logVersion = Math.max(state.logVersion, Version);
  // Earlier versions left such allocations behind.
  for (const allocation of state.allocations.byId.values()) loseIfAbandoned(state, step, allocation);
  return done(step);
}
