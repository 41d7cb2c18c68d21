// Steps of a history with what log version 19 added: steps of the region's time, and the return of purged nodes.
import { HOUR, MINUTE } from "@steppe/model";
import { mockNode } from "@steppe/model/internal";
import { StepTime } from "@steppe/proto";
import { eraOf } from "@steppe/state";
import type { Recorder } from "./recorder.ts";

export const TIME_AND_PURGE_STEPS: readonly ((it: Recorder) => void)[] = [stepTime, purgeAndReturn];

function stepTime(it: Recorder): void {
  const Era = eraOf(it.state);
  const step = it.pick([{ Offset: 0 }, { Offset: HOUR }, { Offset: -HOUR }, { DownUntil: it.now + MINUTE }]);
  const command = { $case: "StepTime", value: StepTime.create({ Era, ...step }) } as const;
  it.run(command);
  // From a proposer that has yet to apply the step: the command is refused, and the entry's time is ignored.
  if (it.draw(2) === 0) it.entry([{ RequestID: "", IDSeed: it.random.bytes(16), Kind: command, Fingerprint: "" }], Era);
  it.now = it.state.time;
}

/** The node returns without access control, without an introduction token, or with one from before or after the purge. */
function purgeAndReturn(it: Recorder): void {
  const Node = mockNode({ Datacenter: "purged" }, 2000 + it.draw(3));
  it.run({ $case: "RegisterNode", value: { Node, IntroducedIndex: it.state.index + 1 } });
  it.run({ $case: "DeregisterNodes", value: { NodeIDs: [Node.ID] } });
  const IntroducedIndex = it.pick([undefined, 0, it.state.index - 1, it.state.index + 1]);
  it.run({ $case: "RegisterNode", value: { Node, IntroducedIndex } });
}
