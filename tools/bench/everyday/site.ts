// One agent of either system, which is server and node and has ACLs, and the ways in which a user calls it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { Agent, type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { ENVIRONMENT, nodeAgentBlocks, removeFolder } from "../../../test/nomad-parity/systems.ts";
import type { Json } from "../../../test/support/api.ts";
import { type Machine, Machines } from "../../../test/support/machines.ts";
import { cpuMs } from "../live/processes.ts";
import type { System } from "../nomad/region.ts";
import { AGENT } from "./inputs.ts";

const REGION = "global";
const BLOCKS = `
  server {
    heartbeat_grace = "1h"
    oidc_issuer     = "http://127.0.0.1"
  }
  acl { enabled = true }
  telemetry {
    prometheus_metrics         = true
    publish_allocation_metrics = true
    publish_node_metrics       = true
  }`;
const LOOK_MS = 50;
const LOOKS_MAX = 60;

export interface Product extends System {
  /** Its CLI. */
  readonly program: string;
}

/** HTTP requests on kept connections, with as little work as possible on this side. */
export class Api {
  readonly address: string;
  token = "";
  readonly #agent = new Agent({ keepAlive: true });

  constructor(address: string) {
    this.address = address;
  }

  /** Resolves when the headers of a success have arrived. */
  async open(method: string, path: string, body?: Uint8Array): Promise<IncomingMessage> {
    const headers = { "X-Nomad-Token": this.token, "Content-Length": body?.length ?? 0 };
    const sent = request(this.address + path, { method, headers, agent: this.#agent });
    const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
    if ((response.statusCode ?? 500) < 400) return response;
    throw new Error(
      `${method} ${this.address}${path}: ${response.statusCode} ${Buffer.concat(await response.toArray())}`,
    );
  }

  async json(method: string, path: string, body?: unknown): Promise<Json> {
    const text = String(Buffer.concat(await (await this.open(method, path, encode(body))).toArray()));
    return text === "" ? undefined : JSON.parse(text);
  }

  get(path: string): Promise<Json> {
    return this.json("GET", path);
  }

  put(path: string, body?: unknown): Promise<Json> {
    return this.json("PUT", path, body);
  }

  /** The first row of a list for which `matches` holds, once there is one. */
  row(path: string, matches: (row: Json) => unknown = () => true): Promise<Json> {
    return eventually(path, async () => (await this.get(path))?.find(matches) ?? Promise.reject(new Error("no row")));
  }
}

export function encode(body: unknown): Uint8Array | undefined {
  return body === undefined || body instanceof Uint8Array ? body : Buffer.from(JSON.stringify(body));
}

/** Reads a stream to its end. */
export async function countBytes(stream: NodeJS.ReadableStream): Promise<number> {
  let bytes = 0;
  await once(
    stream.on("data", ({ length }: Buffer) => (bytes += length)),
    "end",
  );
  return bytes;
}

export class Site extends Api implements AsyncDisposable {
  readonly product: Product;
  readonly machine: Machine;
  readonly #machines: Machines;
  #names = 0;

  static async create(product: Product): Promise<Site> {
    const machines = new Machines(product.launch);
    const machine = await machines.add(AGENT);
    machine.configure(REGION, 1, [], `${BLOCKS}\n${nodeAgentBlocks(machine.ports.rpc)}`);
    return new Site(product, machines, machine);
  }

  private constructor(product: Product, machines: Machines, machine: Machine) {
    super(machine.http);
    this.product = product;
    this.machine = machine;
    this.#machines = machines;
  }

  async start(): Promise<void> {
    await this.machine.start();
    this.token = (await eventually("ACLs are bootstrapped", () => this.put("/v1/acl/bootstrap"))).SecretID;
    // Nomad refuses nodes until it has a key to sign their identities with, which also encrypts variables.
    await eventually("the keyring is ready", () => this.put("/v1/var/ready", { Items: { a: "b" } }));
  }

  addNodes(count: number): Promise<void> {
    return this.product.registerNodes(this.machine.ports.rpc, REGION, count);
  }

  /** One that nothing has yet. */
  newName(): string {
    return `new-${this.#names++}`;
  }

  /** Writes a file, and returns its path. */
  file(name: string, text: string): string {
    const path = join(this.#machines.folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** Runs the CLI, and resolves with the number of bytes that it printed. */
  async run(args: readonly string[], exitCodes: readonly number[] = [0]): Promise<number> {
    const cwd = this.#machines.folder;
    const env = { ...ENVIRONMENT, XDG_CONFIG_HOME: cwd, NOMAD_ADDR: this.address, NOMAD_TOKEN: this.token };
    const child = spawn(this.product.program, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
    const ended = once(child, "close");
    const [bytes, errors, [code]] = await Promise.all([countBytes(child.stdout), child.stderr.toArray(), ended]);
    if (!exitCodes.includes(code))
      throw new Error(`${this.product.name} ${args.join(" ")}: exit ${code} ${Buffer.concat(errors)}`);
    return bytes;
  }

  /** Waits, for three seconds at most, until the work that earlier calls left behind is done. */
  async rest(): Promise<void> {
    const pids = [this.machine.process.pid];
    for (let look = 0; look < LOOKS_MAX; look++) {
      const before = cpuMs(pids);
      await sleep(LOOK_MS);
      if (cpuMs(pids) - before < LOOK_MS / 2) return;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // First, because tasks and their mounts outlive the node agent.
    removeFolder(this.#machines.folder);
    await this.#machines[Symbol.asyncDispose]();
  }
}
