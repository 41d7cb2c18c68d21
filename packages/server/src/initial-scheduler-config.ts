import { SteppeError } from "@steppe/model";
import type { Replica } from "./replica/replica.ts";
import { settled } from "./replica/write.ts";
import type { ServerConfig } from "./settings.ts";

/**
 * Stores `default_scheduler_config` in a region that has no scheduler configuration yet. Each server does this before it
 * serves or stands for election, so that no job is accepted or placed under other rules. Rejects with `no-quorum` while
 * the log takes no writes.
 */
export async function storeInitialSchedulerConfig(
  { defaultSchedulerConfig: Config }: ServerConfig,
  { view, proposer }: Replica,
  signal: AbortSignal | undefined,
): Promise<void> {
  const isUnset = () => Config !== undefined && view.schedulerConfiguration.ModifyIndex === 0;
  const value = { Config, CheckIndex: true, ModifyIndex: 0 };
  while (isUnset()) {
    signal?.throwIfAborted();
    try {
      settled(await proposer.propose({ $case: "SetSchedulerConfiguration", value }, signal && { signal }), "");
    } catch (error) {
      // A long replay outlasts the proposal, and may itself bring the configuration.
      if (isUnset() && !(error instanceof SteppeError && error.code === "outcome-unknown")) throw error;
    }
  }
}
