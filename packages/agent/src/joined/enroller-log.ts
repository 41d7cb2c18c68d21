import type { EnrollerLog, JoinedMachine } from "@steppe/machines";
import { SteppeError } from "@steppe/model";
import { Barrier } from "@steppe/proto";
import type { Server } from "../server/server.ts";

export function enrollerLog(machine: JoinedMachine, current: () => Server | undefined): EnrollerLog {
  const server = () => {
    const found = current();
    if (found === undefined) throw new SteppeError("no-quorum", "this server is waiting for its region's log");
    return found;
  };
  return {
    // The log applies a request ID once, and tells every repeat who came first. A user cannot guess this ID.
    async claim(name, claimant, signal) {
      const options = { requestId: machine.sharedSecret(name), fingerprint: claimant, rememberLong: true, signal };
      const { proposer } = server().opened.replica;
      const outcome = await proposer.propose({ $case: "Barrier", value: Barrier.create() }, options);
      return outcome.Fingerprint === claimant;
    },
    async createAclToken() {
      throw new SteppeError("invalid", "this server cannot create ACL tokens");
    },
  };
}
