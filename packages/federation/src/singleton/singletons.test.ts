import { SECOND } from "@steppe/model";
import { Ballot } from "@steppe/proto";
import { countReachable, createStepClock } from "@steppe/runtime/internal";
import { State } from "@steppe/state";
import { expect, test } from "vitest";
import { LEASE_RULES as rules } from "./rules.ts";
import { type SingletonDeps, Singletons } from "./singletons.ts";

test("a server forgets the leases that are no longer renewed, and remembers those that are", async () => {
  const clock = createStepClock();
  const singletons = new Singletons({
    state: new State(),
    clock,
    rules,
    onApplied: () => () => {},
  } as unknown as SingletonDeps);
  let wasLive: boolean | undefined;
  singletons.quorum.renew = async (_, isLive) => {
    wasLive = isLive;
    return { isGranted: true, votes: [], problems: [] };
  };
  const renew = async (Key: string) => {
    const ballot = Ballot.create({ Key, Holder: "us", Epoch: 1, TTL: 15 * SECOND });
    await singletons.renew(ballot);
    return new WeakRef(ballot);
  };
  await renew("default/running");
  const purged = [await renew("default/a"), await renew("default/b")];
  for (let n = 0; n < 2; n++) {
    await clock.advance(10_000);
    await renew("default/running");
    expect(wasLive).toBe(true);
  }
  expect(await countReachable(purged)).toBe(0);
  await renew("default/running");
});
