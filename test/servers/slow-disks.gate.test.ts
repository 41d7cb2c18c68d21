// A server with a slow disk is left behind, and says so.
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { leaderOf, ok } from "../support/leader.ts";
import { Machines } from "../support/machines.ts";
import { type Registration, SteadyWrites } from "../support/steady-writes.ts";
import { useServersWithoutElectionTimeout } from "./elections.ts";
import { health, logged, put, untilReplicas } from "./replicated.ts";
import { expectNamed, failedChecks, slowDisk, TITLES } from "./slow-disks.ts";

describe("three servers whose NATS never elects by itself", () => {
  const three = useServersWithoutElectionTimeout();

  test.each([
    // With syncs this slow, NATS cannot step down in time, so the other servers vote it out.
    ["nats", 2000],
    ["journal", 300],
  ] as const)(
    "the leader's %s syncs in %d ms: the log and the lease move, and the others stay healthy",
    async (disk, delayMs) => {
      const slow = await leaderOf(three);
      const sound = three.filter((it) => it !== slow);
      const acknowledged: Registration[] = [];
      {
        await using writes = new SteadyWrites(sound, acknowledged, { pauseMs: 100 });
        await writes.resumed();
        await using _ = await slowDisk(slow, disk, delayMs);
        const failed = await failedChecks(sound, async () => {
          await eventually("sound servers lead", async () => {
            const { Servers } = await ok<Json>("GET", `${sound[0]?.http}/v1/operator/raft/configuration`);
            expect(sound.map(({ name }) => `${name}.global`)).toContain(
              Servers.find(({ Leader }: Json) => Leader)?.Node,
            );
            expect(sound.map(({ ports }) => `127.0.0.1:${ports.rpc}`)).toContain(
              await ok("GET", `${sound[0]?.http}/v1/status/leader`),
            );
          });
          await writes.resumed();
          await expectNamed(slow, disk, delayMs);
        });
        expect(failed).toEqual([]);
        await eventually("autopilot names the disk", async () => {
          const { Servers } = await health(sound[0] ?? slow);
          const named = Servers.filter(({ SlowDisks }: Json) => SlowDisks.length > 0).map(({ Name }: Json) => Name);
          expect(named).toEqual([`${slow.name}.global`]);
        });
      }
      await logged(slow, `${TITLES[disk]} is no longer slow`);
      await untilReplicas(three);
      const { body: jobs } = await call<Json[]>("GET", `${slow.http}/v1/jobs?consistent`);
      expect(jobs.map(({ ID }) => ID)).toEqual(expect.arrayContaining(acknowledged.map(({ jobId }) => jobId)));
    },
  );
});

test("a single server names the slow disk of its embedded log, and keeps serving", async () => {
  await using machines = new Machines();
  const server = await machines.add("alone");
  server.configure("global", 1, []);
  await server.start();
  await put(server, "before");
  await using _ = await slowDisk(server, "embedded", 300);
  await expectNamed(server, "embedded", 300);
  await put(server, "after");
});
