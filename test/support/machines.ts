// Servers started from files as Nomad's operators write them: `bootstrap_expect`, `retry_join` and no `nats` block.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, releasePort } from "@steppe/log/internal";
import type { Process } from "./process.ts";
import { startSteppe } from "./steppe.ts";

/** Starts an agent from its file. */
export type Launch = (file: string) => Process | Promise<Process>;

/** One server with all its processes. Its ports and folder stay the same over restarts. */
export class Machine {
  readonly name: string;
  readonly ports: { readonly http: number; readonly rpc: number; readonly serf: number };
  readonly dataDir: string;
  readonly file: string;
  readonly #launch: Launch;
  #process: Process | undefined;

  constructor(folder: string, name: string, ports: Machine["ports"], launch: Launch) {
    this.name = name;
    this.ports = ports;
    this.dataDir = join(folder, name);
    this.file = join(folder, `${name}.hcl`);
    this.#launch = launch;
  }

  get http(): string {
    return `http://127.0.0.1:${this.ports.http}`;
  }

  get gossip(): string {
    return `127.0.0.1:${this.ports.serf}`;
  }

  /** The agent that was started last. */
  get process(): Process {
    if (this.#process === undefined) throw new Error(`${this.name} was never started`);
    return this.#process;
  }

  get isRunning(): boolean {
    return this.#process?.isOver === false;
  }

  /** The PID of the nats-server that the agent started last. */
  get natsPid(): number | undefined {
    return this.#process?.lines.findLast(({ msg }) => msg === "nats-server started")?.natsPid as number | undefined;
  }

  /** `hcl` is added to the file, and overrides what is there. */
  configure(region: string, expected: number, peers: readonly Machine[], hcl = ""): void {
    const { http, rpc, serf } = this.ports;
    const text = `
      name      = "${this.name}"
      region    = "${region}"
      data_dir  = ${JSON.stringify(this.dataDir)}
      bind_addr = "127.0.0.1"
      ports {
        http = ${http}
        rpc  = ${rpc}
        serf = ${serf}
      }
      server {
        enabled          = true
        bootstrap_expect = ${expected}
        server_join { retry_join = ${JSON.stringify(peers.map((it) => it.gossip))} }
      }
      ${hcl}\n`;
    writeFileSync(this.file, text);
  }

  /** Does not wait for the agent to serve. */
  async launch(): Promise<Process> {
    this.#process = await this.#launch(this.file);
    return this.#process;
  }

  async start(): Promise<void> {
    await (await this.launch()).line(({ msg }) => msg.includes("agent started"));
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }

  /** Pauses the agent and its nats-server until the result is disposed of. Their connections stay open. */
  hang(): Disposable {
    const pids = [this.process.pid, this.natsPid ?? []].flat();
    const signal = (name: NodeJS.Signals) => {
      for (const pid of pids) process.kill(pid, name);
    };
    signal("SIGSTOP");
    return { [Symbol.dispose]: () => signal("SIGCONT") };
  }

  /** As when the power fails: no process gets to hand anything over. */
  async crash(): Promise<void> {
    if (this.#process === undefined || this.#process.isOver) return;
    const { natsPid } = this;
    this.#process.signal("SIGSTOP");
    try {
      if (natsPid !== undefined) process.kill(natsPid, "SIGKILL");
    } catch {
      // It had ended already.
    }
    await this.#process.kill();
  }
}

/** Machines in one temporary directory, which is deleted on disposal. */
export class Machines implements AsyncDisposable {
  readonly folder: string;
  /** For the agents that start from now on. Servers on loopback keep their shared key in the state folder. */
  readonly env: NodeJS.ProcessEnv;
  readonly #all: Machine[] = [];
  readonly #launch: Launch;

  constructor(launch?: Launch, folderName = "steppe-machines") {
    this.folder = mkdtempSync(join(tmpdir(), `${folderName}-`));
    this.env = { XDG_STATE_HOME: this.folder };
    this.#launch = launch ?? ((file) => startSteppe(["agent", "-log-json", "-config", file], this.env));
  }

  /** Adds a machine, without configuring or starting it. */
  async add(name: string): Promise<Machine> {
    const [http, serf] = [await freePort(), await freePort()];
    const machine = new Machine(this.folder, name, { http, rpc: http + 1, serf }, this.#launch);
    this.#all.push(machine);
    return machine;
  }

  /** Three servers of one region that each list all three. Not started. */
  async three(region = "global", hcl = ""): Promise<[Machine, Machine, Machine]> {
    const add = (n: number) => this.add(`${region}-${n}`);
    const three = await Promise.all([add(1), add(2), add(3)]);
    for (const machine of three) machine.configure(region, 3, three, hcl);
    return three;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((it) => it.crash()));
    for (const { ports } of this.#all) for (const port of [ports.http, ports.serf]) releasePort(port);
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Silently drops all traffic between these machines, until it is disposed of. Needs `scripts/isolated.sh`. */
export function dropPackets(machines: readonly Machine[]): Disposable {
  return firewall([onPorts(machines.flatMap(({ ports: { rpc, serf } }) => [rpc, serf]))], "drop");
}

/**
 * Cuts one machine's NATS node off from the others, until it is disposed of. With `reject`, it looks to them as if its process
 * had ended. Needs `scripts/isolated.sh`.
 */
export function cutRoutes(machine: Machine, all: readonly Machine[], how: Treatment): Disposable {
  return firewall([newRoutes(all), onPorts([machine.ports.serf, ...dialledPorts(machine, all)])], how);
}

/** Drops the packets between the NATS nodes of two machines, until it is disposed of. Needs `scripts/isolated.sh`. */
export function cutLink(one: Machine, other: Machine): Disposable {
  const routes = onPorts([...dialledPorts(one, [other]), ...dialledPorts(other, [one])]);
  return firewall([newRoutes([one, other]), routes], "drop");
}

/** All machines have one address, so a NATS node's connections to others are known by their local ports. */
function dialledPorts({ natsPid }: Machine, others: readonly Machine[]): number[] {
  return execFileSync("ss", ["-Htnp", "state", "established"], { encoding: "utf8" })
    .split("\n")
    .filter((line) => line.includes(`pid=${natsPid},`))
    .map((line) => [...line.matchAll(/:(\d+)\s/g)].map(([, port]) => Number(port)))
    .flatMap(([local = 0, remote]) => (others.some(({ ports }) => ports.serf === remote) ? [local] : []));
}

function newRoutes(to: readonly Machine[]): string[] {
  return ["--syn", "-m", "multiport", "--dports", to.map(({ ports }) => ports.serf).join()];
}

export type Treatment = keyof typeof TARGETS;
const TARGETS = { drop: ["DROP"], reject: ["REJECT", "--reject-with", "tcp-reset"] };

function onPorts(ports: readonly number[]): string[] {
  return ["-m", "multiport", "--ports", ports.join()];
}

function firewall(matches: readonly (readonly string[])[], how: Treatment): Disposable {
  // scripts/isolated.sh sets this variable.
  if (process.env.STEPPE_DOCKER_HOME === undefined)
    throw new Error("this changes firewall rules: run it under scripts/isolated.sh");
  // A reset must get through, although it has the ports of the packet that it rejects.
  const exceptResets = how === "reject" ? ["-m", "tcp", "--tcp-flags", "RST", "NONE"] : [];
  const change = (action: string) => {
    for (const match of matches) {
      execFileSync("iptables", [action, "INPUT", "-p", "tcp", ...match, ...exceptResets, "-j", ...TARGETS[how]]);
    }
  };
  change("-I");
  return { [Symbol.dispose]: () => change("-D") };
}
