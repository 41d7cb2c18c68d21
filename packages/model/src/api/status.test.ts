import { TaskState } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import {
  CLIENT_STATUSES,
  DESIRED_STATUSES,
  EVALUATION_STATUSES,
  isClientTerminal,
  isTerminalAllocation,
  isTerminalEvaluation,
  ranSuccessfully,
} from "./status.ts";

describe("statuses", () => {
  it("an allocation is terminal once it has ended on its node, or should be stopped or evicted", () => {
    const final = DESIRED_STATUSES.flatMap((DesiredStatus) =>
      CLIENT_STATUSES.filter((ClientStatus) => isTerminalAllocation({ DesiredStatus, ClientStatus })).map(
        (it) => `${DesiredStatus} ${it}`,
      ),
    );
    expect(final).toEqual([
      "run complete",
      "run failed",
      "run lost",
      ...CLIENT_STATUSES.map((it) => `stop ${it}`),
      ...CLIENT_STATUSES.map((it) => `evict ${it}`),
    ]);
    expect(CLIENT_STATUSES.filter((ClientStatus) => isClientTerminal({ ClientStatus }))).toEqual([
      "complete",
      "failed",
      "lost",
    ]);
  });

  it("an evaluation is terminal unless it is blocked or pending", () => {
    expect(EVALUATION_STATUSES.filter((Status) => !isTerminalEvaluation({ Status }))).toEqual(["blocked", "pending"]);
  });

  it("an allocation ran successfully if it has tasks, and all of them succeeded", () => {
    const state = (State: string, Failed: boolean): TaskState => TaskState.create({ State, Failed });
    expect(ranSuccessfully({ TaskStates: {} })).toBe(false);
    expect(ranSuccessfully({ TaskStates: { a: state("dead", false) } })).toBe(true);
    expect(ranSuccessfully({ TaskStates: { a: state("dead", false), b: state("dead", true) } })).toBe(false);
    expect(ranSuccessfully({ TaskStates: { a: state("running", false) } })).toBe(false);
  });
});
