import { HOUR, SECOND } from "@steppe/model";
import { Ballot, VoteRequest } from "@steppe/proto";
import { createStepClock } from "@steppe/runtime/internal";
import { Ledger } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { LEASE_RULES as rules } from "./rules.ts";
import { Voter } from "./voter.ts";

test("a voter reserves no launch that lies hours ahead, which would stop the job in every region until then", async () => {
  const [clock, ledger] = [createStepClock(), new Ledger()];
  const voter = new Voter({
    state: ledger.state,
    propose: async (kind) => ledger.run(kind),
    onApplied: () => () => {},
    catchUp: async () => {},
    clock,
    rules,
  });
  const reserve = (Reserved: number) => {
    const ballot = Ballot.create({ Key: "default/cron", Holder: "us", Epoch: 1, TTL: 15 * SECOND, Reserved });
    return voter.cast(VoteRequest.create({ Ballot: ballot }), {
      signal: new AbortController().signal,
      timeoutMs: 1000,
    });
  };
  const soon = clock.wallNs() + 30 * SECOND;

  expect(await reserve(soon)).toMatchObject({ Rejection: "" });
  expect(await reserve(soon + 3 * HOUR)).toMatchObject({
    Rejection: expect.stringContaining("far ahead"),
    Vote: { Ballot: { Reserved: soon } },
  });
});
