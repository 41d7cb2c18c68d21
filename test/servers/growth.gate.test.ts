// The steps of docs/operating/replicated-region.md for growing a region and replacing a machine.
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob, TEST_DRIVERS } from "../support/jobs.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { ok } from "./keyring.ts";
import { expectVariables, logged, put, startAll, startGrowing, untilHealthy, untilReplicas } from "./replicated.ts";

const DOWNLOADED = "starting from the snapshot stored with the log";

function linesWith(machines: readonly Machine[], text: RegExp | string): string[] {
  return machines.flatMap(({ name, process }) => process.lines.flatMap(({ msg }) => (msg.match(text) ? name : [])));
}

/** Servers without the wrapping key neither lead nor advise a reset while they wait for its holder. */
async function expectWaitForKey(three: readonly [Machine, Machine, Machine]): Promise<void> {
  const [holder, ...others] = three;
  await put(holder, "secret");
  for (const machine of three) await expectVariables(machine, ["secret"]);
  await untilHealthy(three);
  await Promise.all(three.map((it) => it.stop()));
  for (const { dataDir } of others) rmSync(join(dataDir, "server/keyring"), { recursive: true });

  await startAll(others);
  await Promise.any(others.map((it) => logged(it, "may have it")));
  expect(linesWith(others, /^leading$/)).toEqual([]);
  for (const path of ["var/secret", "operator/keyring/status", "agent/health"]) {
    expect((await call("GET", `${others[0].http}/v1/${path}`)).text).not.toContain("keyring reset");
  }
  await holder.start();
  for (const machine of three) await expectVariables(machine, ["secret"]);
  expect(linesWith(three, "keyring reset")).toEqual([]);
}

test("a growing server shares its key before it serves, downloads no snapshot of its own, and is waited for by servers that lose the key", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [first, ...added] = three;
  await startGrowing(first, three);
  await Promise.all(added.map((it) => it.launch()));
  // Stands for a large state, with which the first server may start long after the others.
  await logged(first, "rebuilt the region's log");
  first.process.signal("SIGSTOP");
  await Promise.any(added.map(({ process }) => process.line(({ msg }) => msg === "leading")));
  for (const machine of added) await expectVariables(machine, ["alone"]);
  first.process.signal("SIGCONT");
  await expectVariables(first, ["alone"]);
  expect(linesWith(three, "keyring reset")).toEqual([]);
  expect(linesWith(three, DOWNLOADED)).toEqual(added.map(({ name }) => name));

  const body = await (await fetch(`${first.http}/v1/operator/snapshot`)).arrayBuffer();
  expect((await fetch(`${first.http}/v1/operator/snapshot`, { method: "PUT", body })).status).toBe(200);
  await put(first, "restored");
  expect(linesWith([first], "copy of the log's snapshot")).toHaveLength(2);
  expect(linesWith([first], DOWNLOADED)).toEqual([]);

  await expectWaitForKey(three);
});

function configureNode({ name, dataDir, file, ports }: Machine, servers: readonly Machine[]): void {
  const text = `
    name      = "${name}"
    data_dir  = "${dataDir}"
    bind_addr = "127.0.0.1"
    ports { http = ${ports.http} }
    client {
      enabled = true
      servers = ${JSON.stringify(servers.map((it) => `127.0.0.1:${it.ports.rpc}`))}
    }
    ${TEST_DRIVERS}\n`;
  writeFileSync(file, text);
}

test("one server grows to three without losing a write, and a node agent restarts after that server was replaced", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [first, ...added] = three;
  const [node, fresh] = [await machines.add("node"), await machines.add("fresh")];
  await startGrowing(first, three);
  configureNode(node, [first]);
  await node.start();
  await logged(first, "runs alone until 2 servers with empty data directories have joined");
  const written = ["alone"];
  let isGrown = false;
  const writing = (async () => {
    for (let n = 0; !isGrown; n++) {
      await put(first, `during/${n}`);
      written.push(`during/${n}`);
    }
  })();
  await until("writes are under way", () => written.length > 2);
  await startAll(added).finally(() => {
    isGrown = true;
  });
  await writing;

  await untilReplicas(three);
  expect(existsSync(join(first.dataDir, "server/log.db"))).toBe(false);
  for (const machine of three) await expectVariables(machine, written);
  await first.stop();
  await first.start();
  await expectVariables(first, written);
  await untilHealthy(three);
  await eventually("the node has learned the new servers", async () =>
    expect(await ok(node, "GET", "agent/servers")).toHaveLength(3),
  );

  await first.crash();
  fresh.configure("global", 3, added);
  await fresh.start();

  await node.stop();
  await node.start();
  await put(fresh, "replaced");
  await ok(fresh, "PUT", "jobs", { Job: mockTaskJob("web") });
  await watchUntil(`${fresh.http}/v1/job/web/allocations`, ([it]: Json[]) => it?.ClientStatus === "running");
});
