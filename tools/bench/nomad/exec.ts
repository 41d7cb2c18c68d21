// `alloc exec` through a far region, beside two federated Nomad regions behind the same link proxy.
import { execFileSync } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { eventually } from "@steppe/runtime/internal";
import { LinkProxy } from "../../../packages/cluster/src/links/proxy.ts";
import { GOOD } from "../../../packages/cluster/src/links/rules.ts";
import {
  NOMAD_VERSION,
  needNomad,
  nodeAgentBlocks,
  nomadFrom,
  removeFolder,
} from "../../../test/nomad-parity/systems.ts";
import { type Json, watchUntil } from "../../../test/support/api.ts";
import { exec, stdinOf } from "../../../test/support/exec.ts";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { ok } from "../../../test/support/leader.ts";
import { type Machine, Machines } from "../../../test/support/machines.ts";
import { median, type Scenario } from "../scenario.ts";
import { NOMAD, STEPPE, type System } from "./region.ts";

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 7);
const LATENCY_MS = 40;
/** The first case may take this many times as long as on Nomad. */
const RATIO_MAX = 2;

interface Session {
  readonly command: readonly string[];
  /** By default only the close, without which Nomad does not end a session. */
  readonly input?: readonly object[];
  readonly expected: Buffer;
}

const CASES: Readonly<Record<string, () => Session>> = {
  "500 kB of input": () => upload(500_000),
  "10 MB of input": () => upload(10_000_000),
  "10 MB of output": () => ({ command: ["head", "-c", "10000000", "/dev/zero"], expected: Buffer.alloc(10_000_000) }),
  "5 MB of input, echoed": () => {
    const data = randomBytes(5_000_000);
    return { command: ["cat"], input: stdinOf(data), expected: data };
  },
  "no input or output": () => ({ command: ["true"], expected: Buffer.alloc(0) }),
};

function upload(bytes: number): Session {
  const data = randomBytes(bytes);
  return { command: ["sha256sum"], input: stdinOf(data), expected: Buffer.from(`${hash("sha256", data)}  -\n`) };
}

export const farExec: Scenario = {
  name: "exec",
  summary: `alloc exec through another region at ${LATENCY_MS} ms each way, in turns with Nomad ${NOMAD_VERSION}`,
  async run() {
    needNomad();
    await using theirs = new TwoRegions(NOMAD);
    await using ours = new TwoRegions(STEPPE);
    await Promise.all([theirs.start(), ours.start()]);
    const rows: [string, ...ReturnType<typeof median>[]][] = [];
    for (const [name, sessionOf] of Object.entries(CASES)) {
      console.error(name);
      const session = sessionOf();
      const turns: [number, number][] = [];
      // The first turn opens the connections, and is not counted.
      while (turns.length <= ROUNDS) turns.push([await theirs.timeMs(session), await ours.timeMs(session)]);
      const counted = turns.slice(1);
      rows.push([
        name,
        median(counted.map(([a]) => a)),
        median(counted.map(([, b]) => b)),
        median(counted.map(([a, b]) => b / a)),
      ]);
    }
    return [
      {
        title: `alloc exec through another region, ${LATENCY_MS} ms each way, input in messages of 2 KiB`,
        columns: ["session", `Nomad ${NOMAD_VERSION}, ms`, "Steppe, ms", "Steppe ÷ Nomad"],
        rows,
        hasFailed: (rows[0]?.[3]?.median ?? 0) > RATIO_MAX,
      },
    ];
  },
};

/** A server in "near", and a server and a node agent with one task in "far". */
class TwoRegions implements AsyncDisposable {
  readonly #system: System;
  readonly #machines: Machines;
  readonly #proxy = new LinkProxy("127.0.0.1");
  #target = { http: "", alloc: "" };

  constructor(system: System) {
    this.#system = system;
    // Nomad's offline settings name an address to advertise, so the proxy's address has to come in a later file.
    this.#machines = new Machines(system === NOMAD ? (file) => nomadFrom(file, `${file}.last.hcl`) : system.launch);
  }

  async start(): Promise<void> {
    const add = (name: string) => this.#machines.add(name);
    const [near, far, node] = [await add("near"), await add("far"), await add("node")];
    const link = await this.#proxy.open("far");
    link.forwardTo({ host: "127.0.0.1", port: far.ports.rpc });
    // The node agent dials its server's advertised address too, and must not be delayed.
    link.readCaller = async (socket) => (isFrom(near, socket) ? "near" : "");
    const quality = { ...GOOD, latencyMs: LATENCY_MS };
    this.#proxy.setRules([
      { from: "near", to: "far", quality },
      { from: "far", to: "near", quality },
    ]);
    const advertise = `advertise { rpc = "${link.address}" }`;
    near.configure("near", 1, []);
    far.configure("far", 1, [], advertise);
    const names = `name = "node"\nregion = "far"\ndata_dir = "${node.dataDir}"\nbind_addr = "127.0.0.1"`;
    writeFileSync(node.file, `${names}\nports { http = ${node.ports.http} }\n${nodeAgentBlocks(far.ports.rpc)}\n`);
    for (const it of [near, far, node]) writeFileSync(`${it.file}.last.hcl`, it === far ? advertise : "");

    await Promise.all([near.start(), far.start()]);
    await watchUntil(`${far.http}/v1/nodes`, () => true);
    await node.start();
    await ok("PUT", `${far.http}/v1/agent/join?address=127.0.0.1:${near.ports[this.#system.joinAt]}`);
    const Job = mockTaskJob("web", { driver: "raw_exec", config: { command: "/bin/sleep", args: ["3600"] } });
    await ok("PUT", `${far.http}/v1/jobs`, { Job });
    const isRunning = ([first]: Json[]) => first?.ClientStatus === "running";
    const { body } = await watchUntil<Json[]>(`${far.http}/v1/job/web/allocations`, isRunning);
    await eventually("near reaches far", () => ok("GET", `${near.http}/v1/jobs?region=far`));
    this.#target = { http: near.http, alloc: body[0].ID };
  }

  /** From opening the websocket until it is closed. */
  async timeMs({ expected, ...session }: Session): Promise<number> {
    const { http, alloc } = this.#target;
    const startedMs = performance.now();
    const { stdout, exitCode, reason } = await exec(http, {
      region: "far",
      alloc,
      input: stdinOf(Buffer.alloc(0)),
      ...session,
    });
    const tookMs = performance.now() - startedMs;
    const { name } = this.#system;
    console.error(`  ${name}: ${Math.round(tookMs)} ms`);
    if (exitCode !== 0 || !stdout.equals(expected))
      throw new Error(`${name}: exit code ${exitCode}, and ${stdout.length} bytes of wrong output: ${reason}`);
    if (tookMs < 2 * LATENCY_MS) throw new Error(`${name}: the session bypassed the link proxy`);
    return tookMs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#proxy.close();
    // First, because tasks and their mounts outlive the node agent.
    removeFolder(this.#machines.folder);
    await this.#machines[Symbol.asyncDispose]();
  }
}

/** All agents have one address, so a caller is known by the process that holds its port. */
function isFrom(machine: Machine, { remotePort }: Socket): boolean {
  if (!machine.isRunning) return false;
  const sockets = execFileSync("ss", ["-Htnp", "sport", "=", `:${remotePort}`], { encoding: "utf8" });
  return sockets.includes(`pid=${machine.process.pid},`);
}
