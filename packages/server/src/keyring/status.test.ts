import { memoryKeyFolder } from "@steppe/agent/internal";
import { createLocalBus } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { RootKey } from "@steppe/proto";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { State } from "@steppe/state";
import { expect, onTestFinished, test } from "vitest";
import { KeyringMonitor } from "./status.ts";
import { WrappingKeys } from "./wrapping-keys.ts";

/** A server whose active root key needs a wrapping key that no running server has. */
async function keyless(peers: { absent(): string }) {
  const clock = createStepClock();
  const shared = { clock, logger: silentLogger, bus: createLocalBus(clock, silentLogger) };
  const wrapping = new WrappingKeys({
    ...shared,
    self: "a",
    folder: memoryKeyFolder(),
    configured: [],
    isAlone: false,
  });
  const view = new State();
  view.rootKeys.byId.set("k", RootKey.create({ KeyID: "k", State: "active", WrappedBy: "w" }));
  const monitor = new KeyringMonitor({ ...shared, view, wrapping, peers });
  const closing = new AbortController();
  onTestFinished(() => closing.abort());
  void monitor.run(closing.signal);
  await settle();
  return async (ms: number) => {
    await clock.advance(ms);
    return { mayLead: monitor.unfitToLead() === undefined, advises: monitor.status().Problem.includes("reset") };
  };
}

test("once all servers have had time to offer a missing key, a server leads and advises a reset", async () => {
  const after = await keyless({ absent: () => "" });
  expect(await after(4000)).toEqual({ mayLead: false, advises: false });
  expect(await after(1000)).toEqual({ mayLead: true, advises: true });
});

test("an absent server delays the leader for a while, and the advice until it is replaced", async () => {
  let absent = "b";
  const after = await keyless({ absent: () => absent });
  expect(await after(14_000)).toEqual({ mayLead: false, advises: false });
  expect(await after(1000)).toEqual({ mayLead: true, advises: false });
  absent = "";
  expect(await after(0)).toEqual({ mayLead: true, advises: true });
});
