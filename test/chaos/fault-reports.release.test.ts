// Reports on real faults, in order on one cluster. sentences.test.ts checks when each sentence appears.
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, type FaultReport, observe, reportOn } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseOperation } from "../../packages/cluster/src/faults/read-operation.ts";
import { demoJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

let cluster: Cluster;

beforeAll(async () => {
  const regions = [
    { name: "us", servers: 2, clients: 0 },
    { name: "eu", servers: 1, clients: 1 },
  ];
  // A busy machine must not make the node miss a heartbeat.
  const server = { heartbeat_grace: "5m" };
  cluster = await Cluster.start({
    regions,
    acl: true,
    config: ({ role }) => (role === "server" ? { ...NO_READ_REPLICAS, server } : {}),
  });
  const eu = cluster.region("eu");
  await until(
    "eu takes the job",
    async () => (await eu.request("PUT", "/v1/jobs", { Job: demoJob("web") })).status === 200,
  );
  await until("its tasks run", async () => (await cluster.process("eu/client-1").tasks()).length === 3);
});
afterAll(() => cluster.close());

async function perform(command: string): Promise<FaultReport & { text: string }> {
  const report = await reportOn(cluster, parseOperation(command), () => cluster.apply(command));
  return { ...report, text: report.lines.join("\n") };
}

async function serversOfUs(): Promise<{ leader: string; follower: string }> {
  const leader = await until("us has a leader", () => cluster.region("us").leader());
  return { leader, follower: leader === "us/server-1" ? "us/server-2" : "us/server-1" };
}

test("a leader that is cut off is replaced, and only its own requests fail", async () => {
  const { leader, follower } = await serversOfUs();
  const cut = await perform(`cut ${leader}`);
  expect(cut.lines).toContain(`The leader of us is now ${follower} (was ${leader}).`);
  expect(cut.lines).toContain(`No write to Steppe's own state was acknowledged by ${leader}.`);
  expect(cut.text).toContain(`takes no writes: it is cut off from the log of us by \`cut ${leader}\`.`);
  expect(cut.text).toContain(`eu is unreachable from ${leader}:`);
  expect(cut.unreachable).toEqual([]);

  const { text } = await perform("heal");
  expect(text).toMatch(/All regions can reach each other.\nAll 3 allocations kept running.*Lost: none/s);
  expect(text).not.toMatch(/leader of eu|is unreachable|No write|Unchecked/);
});

test("pausing one of two servers is not reported as an outage of the region", async () => {
  const us = cluster.region("us");
  const { follower } = await serversOfUs();
  const acknowledged = async () => (await cluster.ledger.check()).acknowledged;
  await cluster.pause(follower);
  const [effect] = await observe([us], async () => {
    const before = await acknowledged();
    await until("writes go on", async () => (await acknowledged()) > before + 4);
    await cluster.resume(follower);
  });
  expect(effect).toMatchObject({ wasWritable: true, isWritable: true, silentServers: [], lost: 0 });
  // Only a real stall of this machine may count.
  expect(effect?.longestPauseMs).toBe(Number(effect?.longestGapMs) > 1_000 ? effect?.longestGapMs : 0);
});

test("a short pause of the only server is an outage", async () => {
  const { effects, lines } = await reportOn(cluster, parseOperation("resume eu/server-1"), async () => {
    await cluster.pause("eu/server-1");
    await sleep(400);
    await cluster.resume("eu/server-1");
  });
  expect(effects[1]?.longestPauseMs).toBeGreaterThan(0);
  expect(lines.join()).toContain("eu was unavailable for writes to Steppe's own state for");
  expect(lines.join()).not.toContain("eu accepted writes to Steppe's own state throughout.");
});

test.each([
  ["freeze eu/client-1", "are frozen."],
  ["resume eu/client-1", "resumed."],
  ["kill eu/client-1", "kept running without their node agent. Use `crash` or `freeze` to affect tasks too."],
  ["crash eu/client-1", "stopped."],
])("the report of %s says that the tasks %s", async (command, fate) => {
  const { lines } = await perform(command);
  expect(lines.filter((line) => line.startsWith("The tasks"))).toEqual([`The tasks of 3 allocations in eu ${fate}`]);
  expect(lines.includes("All 3 allocations kept running.")).toBe(command.startsWith("kill"));
});

test("a region's writes are reported as unchecked after a crash, and as lost after a wipe", async () => {
  const crashed = await perform("crash eu");
  expect(crashed.text).toMatch(
    /eu is not accepting writes.*eu is unreachable from us: No path to region.*Unchecked: /s,
  );
  expect(crashed.text).not.toContain("Lost:");
  expect(crashed.effects[1]?.lost).toBeUndefined();
  expect(crashed.effects[1]?.longestPauseMs).toBeGreaterThan(0);
  await perform("wipe eu");
  const restarted = await perform("restart eu");
  expect(restarted.text).toMatch(/eu accepted writes to Steppe's own state again.*Lost: \d+ of .*job "web"/s);
  expect(restarted.effects.map(({ lost }) => lost)).toEqual([0, crashed.ledger.unchecked]);
});

test("heal does not report a region as recovered while its NATS is down", async () => {
  await cluster.kill("eu/nats-1");
  const { lines, text } = await perform("heal");
  expect(lines[0]).toBe("Removed all network and API faults.");
  expect(text).toContain("eu is not accepting writes");
});
