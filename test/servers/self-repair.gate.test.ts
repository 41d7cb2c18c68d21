// A region whose servers run their own NATS recovers without an operator, and reports its health correctly meanwhile.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Machine, Machines } from "../support/machines.ts";
import { playSequence } from "./health-property.ts";
import { loggedNext, put, startAll, untilHealthy, untilReplicas } from "./replicated.ts";

/** NATS loses a route only rarely. This permission has the same effect, until the agent writes the file again. */
async function ignoreNextLeader(machine: Machine): Promise<void> {
  const file = join(machine.dataDir, "server/nats/nats-server.conf");
  const config = JSON.parse(readFileSync(file, "utf8"));
  config.cluster.permissions = { export: { deny: ["steppe.global.log"] } };
  writeFileSync(file, JSON.stringify(config));
  const reloaded = loggedNext(machine, "Reloaded server configuration");
  process.kill(machine.natsPid as number, "SIGHUP");
  await reloaded;
}

test("the reported failure tolerance holds in fault sequence 1", () => playSequence(1));

test("a NATS node that follows the log but has no route for writes is restarted", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", 'log_level = "debug"');
  await startAll(three);
  await untilHealthy(three);
  const leader = await untilReplicas(three);
  const followers = three.filter((it) => it !== leader);
  await Promise.all(followers.map(ignoreNextLeader));
  await leader.stop();
  await leader.launch();
  const restarts = followers.map((it) => it.process.line(({ msg }) => msg === "restarting nats-server"));
  expect((await Promise.any(restarts)).why).toContain("writes have no route");
  await untilHealthy(three);
  for (const it of three) await put(it, `after/${it.name}`);
});
