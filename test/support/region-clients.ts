// Every kind of client, in each region, of a service that runs only in eu while eu's node is partitioned.
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { type ChaosTarget, type ClientSession, describeResult, runChaos, type Scenario } from "steppe/testing";
import { expect, onTestFinished } from "vitest";
import { EXAMPLES } from "./chaos-command.ts";

const FETCH = `node -e 'fetch("http://" + process.env.STEPPE_ADDR)'`;
const CLIENT = `
require("node:readline").createInterface({ input: process.stdin }).on("line", async (line) => {
  const { id, op, value, address } = JSON.parse(line);
  await (await fetch("http://" + address)).text();
  if (op === "write") fs.appendFileSync("process.txt", value + "\\n");
  console.log(JSON.stringify({ id, outcome: "ok", result: fs.readFileSync("process.txt", "utf8").split("\\n").slice(0, -1) }));
});`;

/** The cluster needs `patientServers`: the partition can outlast a heartbeat. */
export async function expectClientsOnTheirSide(cluster: ChaosTarget): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "steppe clients, "));
  onTestFinished(() => void removeTreeSync(dir));
  for (const name of ["command.txt", "process.txt"]) writeFileSync(join(dir, name), "");
  writeFileSync(join(dir, "client.cjs"), `const fs = require("node:fs");${CLIENT}`);
  const values: string[] = [];
  const write = async (value: string, { connect }: ClientSession): Promise<void> => {
    const socket = await connect();
    socket.write("GET / HTTP/1.0\r\n\r\n");
    expect(await text(socket)).toContain("shop in eu");
    values.push(value);
  };
  const set = { model: "set", service: "shop", dir, rate: 1, timeoutMs: 8_000 } as const;
  const probes = [undefined, "us", "eu"].flatMap((from) => [
    { name: `tcp ${from}`, url: "tcp://shop", ...(from && { from }) },
    { name: `http ${from}`, service: "shop/", ...(from && { from }) },
  ]);
  const scenario: Scenario = {
    jobs: [{ file: join(EXAMPLES, "shop.nomad.hcl"), vars: { regions: '["eu"]' } }],
    probes: probes.map((it) => ({ ...it, intervalMs: 500, timeoutMs: 8_000 })),
    workloads: [
      { ...set, name: "command", write: `${FETCH} && echo $STEPPE_VALUE >>command.txt`, read: "cat command.txt" },
      { ...set, name: "process", client: "node client.cjs", clients: 1 },
      { ...set, name: "function", write, read: () => values },
    ],
    steps: [{ atMs: 2_000, do: "partition job:shop", forMs: 16_000 }],
    checks: [
      { atMs: 7_000, command: FETCH, service: "shop", from: "us", timeoutMs: 4_000, passes: false },
      // A command that has timed out is gone.
      { atMs: 7_000, command: "echo $$ >pid; exec sleep 600", dir, from: "us", timeoutMs: 4_000, passes: false },
      { atMs: Infinity, command: "[ -s pid ] && ! kill -0 $(cat pid)", dir, from: "us" },
      { atMs: Infinity, command: `${FETCH} && node -e 'fetch(process.env.NOMAD_ADDR)'`, service: "shop", from: "us" },
    ],
    durationMs: 19_000,
    expect: { maxOutageMs: Infinity },
  };
  const result = await runChaos(cluster, scenario);

  expect(result.verdict, describeResult(result)).toBe("passed");
  expect(result.probes.filter(({ outages }) => outages.length > 0).map(({ name }) => name)).toEqual([
    "tcp us",
    "http us",
  ]);
  const cutOff = result.workloads?.map(({ clients }) =>
    clients.filter(({ unknown }) => unknown > 0).map(({ name }) => name),
  );
  expect(cutOff, JSON.stringify(result.workloads?.map(({ clients }) => clients))).toEqual([
    ["us#1"],
    ["us#1"],
    ["us#1"],
  ]);
}
