import type { Clock, Logger } from "@steppe/model";
import type { OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface DeploymentDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: Pick<StateView, "deployments" | "evaluations" | "jobs">;
  /** Used only for PromoteDeployment, FailDeployment and AdvanceDeployments commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
}
