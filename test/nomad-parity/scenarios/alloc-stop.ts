// Stopping one allocation. Nomad's CLI adds `reschedule=true` for batch jobs.
import type { Json } from "../../support/api.ts";
import { jobFile, NO_RETRY, ON_FIRST_NODE } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";

const IN_AN_HOUR = 'reschedule {\nattempts = 1\ndelay = "1h"\ninterval = "24h"\n}';

function stopping(type: string, group: string, reschedule: boolean): Scenario {
  return async (s) => {
    await s.register(jobFile({ type, group }));
    const [{ ID }] = await s.allocations({ running: 1 });
    const { EvalID } = await s.api("PUT", `/v1/allocation/${ID}/stop?reschedule=${reschedule}`);
    await s.until(`/v1/evaluation/${EvalID}`, ({ Status }) => Status === "complete");
    const { DesiredStatus, DesiredTransition, FollowupEvalID } = await s.api("GET", `/v1/allocation/${ID}`);
    s.observe("stopped", {
      DesiredStatus,
      waits: Boolean(FollowupEvalID),
      Reschedule: DesiredTransition.Reschedule === true,
    });
    s.observe(
      "replaced",
      (await s.api("GET", "/v1/allocations")).some((it: Json) => it.ID !== ID),
    );
  };
}

export const scenarios: Scenarios = {
  "stop-batch": stopping("batch", NO_RETRY, false),
  "stop-batch-without-attempts": stopping("batch", NO_RETRY, true),
  "stop-batch-with-delay": stopping("batch", IN_AN_HOUR, true),
  "stop-service": stopping("service", "update { max_parallel = 0 }", true),
  "stop-system": stopping("system", ON_FIRST_NODE, false),
};
