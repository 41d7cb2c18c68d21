import { servicesOf } from "@steppe/api";
import type { EnrollerLog, JoinedMachine } from "@steppe/machines";
import { SteppeError } from "@steppe/model";
import { AclWriteRequest, Barrier } from "@steppe/proto";
import type { PeerCall } from "@steppe/rpc";
import type { Server } from "../server/server.ts";

/** For a write in the authoritative region, and its way back to this one. */
const LOGIN_TIMEOUT_MS = 10_000;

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

    async createAclToken(name, requestId, signal) {
      const request = AclWriteRequest.create({
        Put: { Tokens: [{ Name: name, Type: "management", Global: true }] },
        Write: {
          AuthToken: machine.sharedSecret("replication"),
          RequestID: machine.sharedSecret(`login ${requestId}`),
          Fingerprint: "login",
          // Has the outcome remembered for days, so that a repeat cannot replace a token that was deleted since.
          WaitUntil: 0,
        },
      });
      const call: PeerCall = {
        signal,
        timeoutMs: LOGIN_TIMEOUT_MS,
        names: [{ role: "server", region: machine.self.Region }],
      };
      try {
        const { Written } = await servicesOf(server().api).acl.write(request, call);
        return Written?.Tokens[0]?.SecretID ?? "";
      } catch (error) {
        if (!(error instanceof SteppeError) || error.code === "invalid") throw error;
        const where = machine.roster.installation.AuthoritativeRegion;
        throw new SteppeError("no-quorum", `a login needs region ${where}: ${error.message}`, { cause: error });
      }
    },
  };
}
