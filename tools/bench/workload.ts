// How many operations one client of a workload makes, by its kind. It runs inside a region, against a service in another.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, describeResult, runChaos, type Workload } from "@steppe/library";
import { type Cell, median, type Scenario } from "./scenario.ts";

const ROUNDS = 3;
const DURATION_MS = 5_000;

/** A register: each line is a value to store, or empty. It replies with the value that it has. */
const SERVER = `
let value = "";
require("node:net").createServer((socket) => {
  require("node:readline").createInterface({ input: socket }).on("error", () => {}).on("line", (line) => {
    value = line || value;
    socket.write(value + "\\n");
  });
}).listen(process.env.NOMAD_PORT_db, process.env.NOMAD_IP_db);`;

const CLIENT = `
const { createInterface } = require("node:readline");
let socket, id;
createInterface({ input: process.stdin }).on("line", (line) => {
  const request = JSON.parse(line);
  id = request.id;
  if (socket === undefined) {
    socket = require("node:net").connect(...request.address.split(":").reverse());
    createInterface({ input: socket }).on("line", (result) => console.log(JSON.stringify({ id, outcome: "ok", result })));
  }
  socket.write((request.value ?? "") + "\\n");
});`;

const COMMAND = `bash -c 'exec 3<>/dev/tcp/$STEPPE_HOST/$STEPPE_PORT && echo $STEPPE_VALUE >&3 && read -r value <&3 && echo $value'`;

const CLIENTS: readonly [string, Partial<Workload>][] = [
  ["a command for each operation", { write: COMMAND, read: COMMAND }],
  ["long-lived, JSON lines", { client: `"${process.execPath}" client.cjs` }],
];

const JOB = {
  ID: "register",
  Region: "eu",
  TaskGroups: [
    {
      Name: "db",
      Networks: [{ DynamicPorts: [{ Label: "db" }] }],
      Services: [{ Name: "register", PortLabel: "db", Provider: "nomad" }],
      Tasks: [{ Name: "db", Driver: "raw_exec", Config: { command: process.execPath, args: ["-e", SERVER] } }],
    },
  ],
};

export const workload: Scenario = {
  name: "workload",
  summary: "operations per second of one client of a chaos run's workload",
  async run() {
    const dir = mkdtempSync(join(tmpdir(), "steppe-bench-"));
    writeFileSync(join(dir, "client.cjs"), CLIENT);
    await using cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, network: true });
    const rates = CLIENTS.map((): number[] => []);
    for (let round = 0; round < ROUNDS; round++) {
      for (const [n, [, client]] of CLIENTS.entries()) {
        const common = {
          name: "x",
          model: "register",
          service: "register",
          regions: ["us"],
          clients: 1,
          rate: Infinity,
          dir,
        } as const;
        const result = await runChaos(cluster, {
          jobs: [{ job: JOB }],
          workloads: [{ ...common, ...client }],
          durationMs: DURATION_MS,
        });
        const [activity] = result.workloads?.[0]?.clients ?? [];
        if (result.verdict !== "passed" || activity === undefined) throw new Error(describeResult(result));
        rates[n]?.push((1000 * activity.ok) / (activity.endMs - activity.startMs));
      }
    }
    rmSync(dir, { recursive: true });
    const ratio = (all: number[]) => median(all.map((it, round) => it / (rates[0]?.[round] ?? Number.NaN)));
    const rows = CLIENTS.map(([name], n): Cell[] => [name, median(rates[n] ?? []), ratio(rates[n] ?? [])]);
    return [{ title: "One client of a workload", columns: ["client", "operations per second", "ratio"], rows }];
  },
};
