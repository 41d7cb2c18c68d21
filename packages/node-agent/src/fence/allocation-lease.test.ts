import { NodeLeaseResponse } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { createStepClock } from "../testing/step-clock.ts";
import { AllocationLease, type LeaseGrant } from "./allocation-lease.ts";

type Respond = (server: number) => Partial<NodeLeaseResponse> | Promise<Partial<NodeLeaseResponse>>;

/** Renewed every second; the kill signal is due after 12 s, and SIGKILL after 13.5 s. */
const GRANTED = { Status: "granted", Epoch: 7, TTL: 15e9 };
const WAITING = { Status: "waiting", Reason: "no majority" };
const hang = () => new Promise<never>(() => {});

function leaseOf(respond: Respond, restored?: LeaseGrant) {
  const clock = createStepClock();
  const world = { clock, respond, calls: [] as string[], epochs: [] as number[] };
  const note = (what: string) => world.calls.push(`${clock.monotonicMs()} ${what}`);
  const lease = new AllocationLease(
    {
      clock,
      renew: async (epoch, server) => {
        world.epochs.push(epoch);
        return NodeLeaseResponse.create(await world.respond(server));
      },
      granted: () => {},
      stop: note,
      kill: () => note("kill"),
    },
    restored,
  );
  lease.start();
  return Object.assign(world, { lease });
}

describe("an allocation's lease", () => {
  it("waits for its first grant without a deadline, then renews with that epoch", async () => {
    const world = leaseOf(() => WAITING);
    await world.clock.advance(20_000);
    expect(world.lease.isHeld).toBe(false);
    world.respond = () => GRANTED;
    world.epochs.length = 0;
    await world.clock.advance(3_000);
    expect([world.lease.isHeld, world.epochs, world.calls]).toEqual([true, [0, 7, 7], []]);
  });

  it("counts its TTL from when the request was sent, minus the grant's age", async () => {
    const response = Promise.withResolvers<Partial<NodeLeaseResponse>>();
    const world = leaseOf(() => response.promise);
    await world.clock.advance(500);
    world.respond = () => WAITING;
    response.resolve({ ...GRANTED, Age: 1e9 });
    await world.clock.advance(20_000);
    expect(world.calls).toEqual(["11000 The singleton's lease was not renewed in time: no majority", "12500 kill"]);
  });

  it("outlasts servers that hang, fail or reach no majority", async () => {
    const servers = [hang, hang, () => Promise.reject(new Error("down")), () => WAITING, () => GRANTED];
    const world = leaseOf(() => GRANTED);
    await world.clock.advance(100);
    world.respond = (server) => (servers[server % servers.length] as Respond)(server);
    await world.clock.advance(60_000);
    expect([world.lease.isHeld, world.calls]).toEqual([true, []]);
  });

  it("is not revived by a grant that arrives after the kill signal", async () => {
    const world = leaseOf(() => GRANTED);
    await world.clock.advance(100);
    world.respond = () => world.clock.after(12_100 - world.clock.monotonicMs()).then(() => GRANTED);
    await world.clock.advance(20_000);
    expect([world.lease.isHeld, world.calls.at(-1)]).toEqual([false, "13500 kill"]);
  });

  it.each([
    [{ Status: "revoked", Reason: "it is lost" }, "The singleton's lease was revoked: it is lost"],
    [{ ...GRANTED, Epoch: 8 }, "The singleton's lease of epoch 7 has ended"],
  ])("stops at once on %o, and keeps the deadline for SIGKILL", async (response, reason) => {
    const world = leaseOf(() => GRANTED);
    await world.clock.advance(100);
    world.respond = () => response;
    await world.clock.advance(20_000);
    expect(world.calls).toEqual([`1000 ${reason}`, "13500 kill"]);
  });

  it("keeps its deadlines when restored, but does not count as held", async () => {
    const world = leaseOf(hang, { epoch: 7, signalAtMs: 3_000, killAtMs: 4_000 });
    await world.clock.advance(100);
    expect([world.lease.isHeld, world.epochs]).toEqual([false, [7]]);
    await world.clock.advance(5_000);
    expect(world.calls.map((call) => call.slice(0, 9))).toEqual(["3000 The ", "4000 kill"]);
  });

  it("calls nothing and keeps no timer once closed", async () => {
    const world = leaseOf(() => GRANTED);
    await world.clock.advance(100);
    world.lease.close();
    await world.clock.advance(0);
    expect([world.clock.pending(), world.calls]).toEqual([0, []]);
  });
});
