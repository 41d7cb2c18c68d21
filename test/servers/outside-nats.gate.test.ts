// Promise 4 with an outside NATS, where nothing bounds how late a follower's answer reaches its leader.
import { writeFileSync } from "node:fs";
import { type NatsServer, startNatsCluster } from "@steppe/log/internal";
import { connectNats, openJetStreamLog } from "@steppe/log/nats";
import { silentLogger as logger } from "@steppe/model";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { NatsLinks } from "../support/nats-links.ts";
import { entriesPerRead, logged, put } from "./replicated.ts";

/** Creates the region's log. Resolves with the position of the node that leads it. */
async function createLog(urls: readonly string[]): Promise<number> {
  await using connection = await connectNats({ servers: urls, name: "test", logger });
  const log = await openJetStreamLog({ connection, region: "global", replicas: 3, logger, clock: createClock() });
  const copies = await log.replicas?.().finally(() => log.close());
  return Number(copies?.find(({ leader }) => leader)?.name.at(-1)) - 1;
}

async function serverOn(machines: Machines, name: string, { url }: NatsServer): Promise<Machine> {
  const machine = await machines.add(name);
  const { http, rpc } = machine.ports;
  const file = {
    name,
    data_dir: machine.dataDir,
    bind_addr: "127.0.0.1",
    ports: { http, rpc },
    nats: { servers: [url], replicas: 3 },
    server: { enabled: true },
  };
  writeFileSync(machine.file, JSON.stringify(file));
  await machine.start();
  return machine;
}

test("no default read is stale when a deposed leader receives its followers' delayed responses", async () => {
  using links = new NatsLinks();
  await using nats = await startNatsCluster(3, "outside", await links.routes());
  await using machines = new Machines();
  const leader = await createLog(nats.urls);
  const followers = [(leader + 1) % 3, (leader + 2) % 3] as const;
  const [reader, writer] = await Promise.all([
    serverOn(machines, "reader", nats.servers[leader] as NatsServer),
    serverOn(machines, "writer", nats.servers[followers[0]] as NatsServer),
  ]);
  await logged(reader, "early elections are off, because the NATS cluster is an outside one");
  await put(reader, "before");
  // The fault below exposes a trusted leader only if the others elect before that leader steps down.
  // The number of log entries per read always exposes it.
  expect(await eventually(() => entriesPerRead(reader))).toBeGreaterThanOrEqual(1);

  const answers = followers.map((follower) => links.link(follower, leader));
  for (const link of answers) link.hold();
  await eventually("each follower has answered the log's leader", async () => {
    // The metadata group's answers have such a subject too, once a second.
    for (const { held } of answers) expect(held.split("$NRG.R.").length).toBeGreaterThan(3);
  });
  for (const link of [...answers, ...followers.map((follower) => links.link(leader, follower))]) link.cut();
  await put(writer, "after");
  for (const link of answers) link.release();

  // The reader's server refuses until it has moved to another NATS node.
  const status = await eventually("the reader's server answers", async () => {
    const { status, text } = await call("GET", `${reader.http}/v1/var/after`);
    expect([200, 404], text).toContain(status);
    return status;
  });
  expect(status).toBe(200);
});
