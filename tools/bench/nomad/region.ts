// A region of either system, from the same agent files.
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { nodeAgentBlocks, nomadFrom, removeFolder, steppeFrom } from "../../../test/nomad-parity/systems.ts";
import { type Json, watchUntil } from "../../../test/support/api.ts";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { leaderOf, ok, STUCK_MS } from "../../../test/support/leader.ts";
import { type Launch, type Machine, Machines } from "../../../test/support/machines.ts";
import { watch } from "../../watch.ts";
import { cpuMs } from "../live/processes.ts";
import { registerWithNomad, registerWithSteppe } from "./silent-nodes.ts";

export const REGION = "here";
export const OTHER_REGION = "there";
/** The job that each region has, to be read. */
export const JOB = "web";

/** Nodes that send no heartbeats stay ready. */
const SERVER = 'server { heartbeat_grace = "1h" }';
const LOOK_MS = 500;
const LOOKS_MAX = 20;
/** Of one core, for all servers together. */
const BUSY_SHARE = 0.2;

/** All in which the two are treated differently. */
export interface System {
  readonly name: string;
  readonly launch: Launch;
  /** More configuration for three servers. */
  readonly hcl?: string;
  /** The port by which regions join. */
  readonly joinAt: "rpc" | "serf";
  /** Registers nodes that neither send heartbeats nor fetch their allocations. */
  registerNodes(rpcPort: number, region: string, count: number): Promise<void>;
}

export const NOMAD: System = { name: "Nomad", launch: nomadFrom, joinAt: "serf", registerNodes: registerWithNomad };
export const STEPPE: System = { name: "Steppe", launch: steppeFrom, joinAt: "rpc", registerNodes: registerWithSteppe };

export class Region implements AsyncDisposable {
  readonly system: System;
  readonly servers: Machine[] = [];
  /** The kinds of request that the servers have been warmed up with. */
  readonly warm = new Set<string>();
  readonly #others: Machine[] = [];
  readonly #machines: Machines;

  constructor(system: System) {
    this.system = system;
    this.#machines = new Machines(system.launch);
  }

  /** Of all agents, also those of the other region. */
  get pids(): number[] {
    return [...this.servers, ...this.#others].map(({ process }) => process.pid);
  }

  async start(size: 1 | 3): Promise<void> {
    const hcl = `${SERVER}\n${this.system.hcl ?? ""}`;
    this.servers.push(...(size === 3 ? await this.#machines.three(REGION, hcl) : [await this.#lone(REGION)]));
    await Promise.all(this.servers.map((it) => it.start()));
    await evaluate(await this.leader(), mockTaskJob(JOB, { count: 0 }));
  }

  leader(): Promise<Machine> {
    return leaderOf(this.servers);
  }

  async follower(): Promise<Machine> {
    const leader = await this.leader();
    return this.servers.find((it) => it !== leader) ?? leader;
  }

  /** Of one server. */
  async addOtherRegion(): Promise<void> {
    const other = await this.#lone(OTHER_REGION);
    this.#others.push(other);
    await other.start();
    await evaluate(await leaderOf([other]), mockTaskJob(JOB, { count: 0 }));
    const { ports } = await this.leader();
    await ok("PUT", `${other.http}/v1/agent/join?address=127.0.0.1:${ports[this.system.joinAt]}`);
    for (const { name, http } of this.servers) {
      const read = () => ok("GET", `${http}/v1/job/${JOB}?region=${OTHER_REGION}`);
      await eventually(`${name} reaches the other region`, read);
    }
  }

  async addNodeAgent(): Promise<void> {
    const [leader, node] = [await this.leader(), await this.#machines.add("node")];
    const text = `
      name      = "${node.name}"
      region    = "${REGION}"
      data_dir  = "${node.dataDir}"
      bind_addr = "127.0.0.1"
      ports { http = ${node.ports.http} }
      ${nodeAgentBlocks(leader.ports.rpc)}\n`;
    writeFileSync(node.file, text);
    this.#others.push(node);
    await node.start();
    const isReady = ({ Status, Drivers }: Json) => Status === "ready" && Drivers.raw_exec?.Healthy;
    await watchUntil<Json[]>(`${leader.http}/v1/nodes`, (nodes) => nodes.some(isReady));
  }

  /** Waits, for ten seconds at most, until evaluations and snapshots that earlier load left behind are done. */
  async rest(): Promise<void> {
    for (let look = 0; look < LOOKS_MAX; look++) {
      const before = cpuMs(this.pids);
      await sleep(LOOK_MS);
      if (cpuMs(this.pids) - before < LOOK_MS * BUSY_SHARE) return;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // First, because tasks and their mounts outlive the node agent.
    removeFolder(this.#machines.folder);
    await this.#machines[Symbol.asyncDispose]();
  }

  async #lone(region: string): Promise<Machine> {
    const machine = await this.#machines.add(`${region}-1`);
    machine.configure(region, 1, [], SERVER);
    return machine;
  }
}

/** Registers a job, and waits until its evaluation is complete. Rejects if it found no room. */
export async function evaluate({ http }: Machine, Job: object): Promise<void> {
  const { EvalID } = await ok<{ EvalID: string }>("PUT", `${http}/v1/jobs`, { Job });
  const { body } = await watch(`${http}/v1/evaluation/${EvalID}`, ({ Status }) => Status === "complete", STUCK_MS);
  if (body.BlockedEval) throw new Error(`not all was placed: ${JSON.stringify(body.FailedTGAllocs)}`);
}
