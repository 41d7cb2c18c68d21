import { silentLogger } from "@steppe/model";
import type { MemberList } from "@steppe/proto";
import { createStepClock } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Channels } from "../channels.ts";
import { member, random } from "../testing/world.ts";
import { createDirectory } from "./directory.ts";
import { createMemberGossip, type MemberGossip } from "./member-gossip.ts";

test("thirty regions find each other, stay alive on about two exchanges a round, and ask a dead one in each round", async () => {
  const clock = createStepClock();
  const addressOf = (n: number) => `127.0.0.1:${1000 + n}`;
  const running = new Map<string, MemberGossip>();
  let asked: string[] = [];
  const to = (address: string) => ({
    state: running.has(address) ? "ready" : "connecting",
    async unary(_: unknown, request: MemberList) {
      asked.push(address);
      return await (running.get(address) ?? expect.unreachable()).service.exchange(request, {} as never);
    },
  });
  const directories = Array.from({ length: 30 }, (_, n) => {
    const directory = createDirectory({ self: member(`s.r${n}`, `r${n}`, { GrpcPort: 1000 + n }) });
    const parts = { directory, channels: { to } as unknown as Channels, clock, random, logger: silentLogger };
    running.set(addressOf(n), createMemberGossip({ ...parts, join: n === 0 ? [] : [addressOf(0)] }));
    return directory;
  });
  const round = async () => {
    asked = [];
    await Promise.all([...running.values()].map((it) => it.round()));
    await clock.advance(1000);
    return Math.min(...directories.map((it) => it.regions(clock.monotonicMs()).length));
  };

  for (let n = 0; n < 6; n++) await round();
  for (let n = 0; n < 15; n++) {
    expect(await round()).toBe(30);
    expect(asked.length).toBeLessThanOrEqual(30 * 3);
  }

  running.delete(addressOf(7));
  await round();
  expect(asked.filter((address) => address === addressOf(7))).toHaveLength(29);
});
