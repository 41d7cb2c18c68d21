// `job restart -reschedule` replaces one allocation at a time, with either command.
import { fewestRunning } from "../../support/fewest-running.ts";
import { type JobParts, jobFile, ON_FIRST_NODE, QUICK_UPDATE } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";

/** On the same node a replacement waits for its predecessor, so a slow stop makes a slow start. */
const SLOW_STOP = { script: "trap '' INT TERM; exec sleep 600", task: 'kill_timeout = "500ms"' };
const TWO = `count = 2\n${ON_FIRST_NODE}`;

function reschedule(parts: JobParts): Scenario {
  return async (s) => {
    await s.command("job run -", { stdin: jobFile({ ...SLOW_STOP, ...parts }) });
    await s.allocations({ running: 2 });
    for (const [n, ownCommand] of [true, false].entries()) {
      await s.command("job restart -reschedule -yes -on-error=fail app", { ownCommand });
      const all = await s.allocations({ running: 2, complete: 2 * n + 2 });
      s.observe(ownCommand ? "own command" : "nomad", {
        fewestRunning: fewestRunning(all, "main"),
        replaced: all.filter(({ NextAllocation }) => NextAllocation).length,
      });
    }
  };
}

export const scenarios: Scenarios = {
  "reschedule-service": reschedule({ job: QUICK_UPDATE, group: TWO }),
  "reschedule-system": reschedule({ type: "system", job: QUICK_UPDATE }),
  "reschedule-batch": reschedule({ type: "batch", group: TWO }),
};
