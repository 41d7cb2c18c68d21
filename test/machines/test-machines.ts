// Machines on one network, for tests that need `scripts/isolated.sh`. Each has its own address, host name, processes,
// /etc, /var/lib and home directory, and `steppe` on its PATH.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { shellQuote } from "@steppe/model/text";
import { findNatsServer } from "@steppe/runtime/nats-binary";
import { ENVIRONMENT } from "../nomad-parity/systems.ts";
import { type Network, TestMachine } from "./test-machine.ts";

export type { TestMachine };

/** The token of that role in what a command has printed. */
export function tokenIn(output: string, role: "server" | "node" | "operator"): string {
  const [token] = new RegExp(`steppe-${role}-[\\w-]+`).exec(output) ?? [];
  if (token === undefined) throw new Error(`no ${role} token in:\n${output}`);
  return token;
}

export class TestMachines implements AsyncDisposable {
  readonly #folder: string = mkdtempSync(join(tmpdir(), "steppe-machines-"));
  readonly #network: Network = addBridge();
  readonly #machines: TestMachine[] = [];
  readonly #cgroups: string[] = [];

  /** Call `close` at the end. The test itself reaches every machine at its address. */
  static async open(): Promise<TestMachines> {
    // scripts/isolated.sh sets this variable.
    if (process.env.STEPPE_DOCKER_HOME === undefined)
      throw new Error("this adds network interfaces: run it under scripts/isolated.sh");
    const command = await steppeCommand();
    const machines = new TestMachines();
    const steppe = join(machines.#folder, "bin/steppe");
    mkdirSync(dirname(steppe));
    if (process.env.STEPPE_PACKAGE) symlinkSync(resolve(process.env.STEPPE_PACKAGE, "bin/steppe.bin"), steppe);
    else writeFileSync(steppe, `#!/bin/sh\nexec ${command.map(shellQuote).join(" ")} "$@"\n`, { mode: 0o755 });
    return machines;
  }

  private constructor() {}

  /** Boots an empty machine with this host name. The first has the address 10.N.0.11, the next 10.N.0.12. */
  async add(name: string, { systemd = false } = {}): Promise<TestMachine> {
    const env = {
      ...Object.fromEntries(Object.entries(ENVIRONMENT).filter(([variable]) => !variable.startsWith("XDG_"))),
      PATH: [join(this.#folder, "bin"), dirname(process.execPath), process.env.PATH].join(":"),
      // In place of the download that a real machine makes.
      NATS_SERVER: findNatsServer(),
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? join(this.#folder, "compile"),
    };
    const cgroup = systemd ? this.#addCgroup() : undefined;
    const number = 11 + this.#machines.length;
    const machine = new TestMachine({
      name,
      number,
      disk: join(this.#folder, `${number}`),
      network: this.#network,
      env,
      cgroup,
    });
    this.#machines.push(machine);
    await machine.boot();
    return machine;
  }

  /** The end of each agent's log, for a failure's message. */
  logs(): string {
    return this.#machines.map((it) => `\n--- ${it.name}\n${it.log().slice(-3000)}`).join("");
  }

  async close(): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.powerOff()));
    execFileSync("ip", ["link", "delete", this.#network.bridge]);
    for (const cgroup of this.#cgroups) execFileSync("find", [cgroup, "-type", "d", "-delete"]);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #addCgroup(): string {
    const [mounted = ""] = execFileSync("findmnt", ["-nt", "cgroup2", "-o", "TARGET"], { encoding: "utf8" }).split(
      "\n",
    );
    const [, own = ""] = /^0::(.*)/m.exec(readFileSync("/proc/self/cgroup", "utf8")) ?? [];
    const cgroup = mkdtempSync(join(mounted, own, "test-machine-"));
    this.#cgroups.push(cgroup);
    return cgroup;
  }
}

/** Test files may share a network namespace, so each takes the first number that is free. */
function addBridge(): Network {
  for (let number = 1; number < 256; number++) {
    const network = { bridge: `machines${number}`, prefix: `10.${number}.0` };
    // Snooping would send packets of its own, which test/support/loopback-only.sh counts.
    if (spawnSync("ip", `link add ${network.bridge} up type bridge mcast_snooping 0`.split(" ")).status !== 0) continue;
    execFileSync("ip", ["address", "add", `${network.prefix}.1/24`, "dev", network.bridge]);
    return network;
  }
  throw new Error("cannot add a bridge");
}
