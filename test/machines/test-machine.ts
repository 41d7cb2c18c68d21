// One of `TestMachines`: a set of namespaces, whose first process is `boot.sh`, or systemd.
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { unlessMissing } from "@steppe/runtime/unless-missing";

const NAMESPACES = ["--net", "--mount", "--uts", "--ipc", "--pid"];
const AGENT = "/var/lib/steppe/agent";

export interface Network {
  readonly bridge: string;
  /** The first three numbers of its addresses. */
  readonly prefix: string;
}

interface Parts {
  readonly name: string;
  /** The last number of its address. */
  readonly number: number;
  readonly disk: string;
  readonly network: Network;
  readonly env: NodeJS.ProcessEnv;
  /** The directory of a version 2 control group, if the machine is to have systemd. */
  readonly cgroup: string | undefined;
}

export interface Outcome {
  /** Null if a signal ended the command, as at a power-off. */
  readonly code: number | null;
  /** Standard output and standard error. */
  readonly output: string;
}

export class TestMachine {
  readonly name: string;
  readonly address: string;
  readonly #parts: Parts;
  readonly #port: string;
  readonly #unheard = new Set<TestMachine>();
  #power: { readonly unshare: ChildProcess; readonly pid: string } | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.name = parts.name;
    this.address = `${parts.network.prefix}.${parts.number}`;
    this.#port = `${parts.network.bridge}-${parts.number}`;
    for (const path of ["etc", "work", "var/lib", "home"]) mkdirSync(join(parts.disk, path), { recursive: true });
  }

  /** Runs a shell command as root in the home directory, and resolves with its output. Rejects if it fails. */
  async run(command: string, timeoutMs?: number): Promise<string> {
    const { code, output } = await this.attempt(command, timeoutMs);
    if (code !== 0) throw new Error(`${this.name}$ ${command}\n${output}[exit ${code}]\n${this.log().slice(-3000)}`);
    return output;
  }

  /** Like `run`, for a command that may fail. A background job must redirect its output. */
  async attempt(command: string, timeoutMs: number = DEADLINE_MS): Promise<Outcome> {
    const shell = spawn("nsenter", [...this.#inside(), "sh", "-c", `exec 2>&1; cd; ${command}`], {
      env: { ...this.#parts.env, HOME: this.path("~") },
      stdio: ["ignore", "pipe", "inherit"],
    });
    let output = "";
    shell.stdout.setEncoding("utf8").on("data", (text) => {
      output += text;
    });
    const [code] = await once(shell, "close", { signal: AbortSignal.timeout(timeoutMs) }).catch(() => {
      throw new Error(`${this.name}$ ${command}\ndid not end. It printed:\n${output}\n${this.log().slice(-3000)}`);
    });
    return { code, output };
  }

  /** Starts the machine with the disk that it had. Nothing runs on it yet: see `startAgent`. */
  async boot(): Promise<void> {
    if (this.#power !== undefined) throw new Error(`${this.name} is on`);
    const { name, number, disk, network, cgroup } = this.#parts;
    const script = join(import.meta.dirname, cgroup === undefined ? "boot.sh" : "boot-systemd.sh");
    const args = [...NAMESPACES, "--mount-proc", "--kill-child", "bash", script, name, disk, cgroup ?? ""];
    const unshare = spawn("unshare", args);
    const complaints = textOf(unshare.stderr);
    await once(unshare.stdout, "readable");
    if (unshare.stdout.read() === null) throw new Error(`${name} did not boot: ${await complaints}`);
    const pid = readFileSync(`/proc/${unshare.pid}/task/${unshare.pid}/children`, "utf8").trim();
    this.#power = { unshare, pid };
    // The others remember its hardware address across a reboot.
    const peer = `peer name eth0 address 02:00:00:00:00:${number.toString(16)} netns ${pid}`;
    execFileSync("ip", `link add ${this.#port} up master ${network.bridge} type veth ${peer}`.split(" "));
    for (const other of this.#unheard) this.#filter("--append", other);
    const routes = `ip address add ${this.address}/24 dev eth0 && ip route add default via ${network.prefix}.1`;
    await this.run(`ip link set lo up && ip link set eth0 up && ${routes}`);
  }

  /** Does what `steppe init` says to do at boot, and does not wait for the agent. */
  async startAgent(): Promise<void> {
    await this.run(`steppe agent -config /etc/steppe.d >>${AGENT}.log 2>&1 & echo $! >${AGENT}.pid`);
  }

  /** Kills all its processes. The cable goes first, so that no other machine is told. */
  async powerOff(): Promise<void> {
    if (this.#power === undefined) return;
    const { unshare, pid } = this.#power;
    this.#power = undefined;
    execFileSync("ip", ["link", "delete", this.#port]);
    if (this.#parts.cgroup === undefined) unshare.stdin?.end();
    else process.kill(Number(pid), "SIGKILL");
    await once(unshare, "exit");
  }

  /** Drops all packets between this machine and those, also after a reboot. */
  cut(...others: readonly TestMachine[]): void {
    for (const other of others.filter((it) => !this.#unheard.has(it))) {
      this.#unheard.add(other);
      this.#filter("--append", other);
      other.cut(this);
    }
  }

  /** Without arguments, heals all of its links. */
  heal(...others: readonly TestMachine[]): void {
    for (const other of others.length === 0 ? [...this.#unheard] : others) {
      if (!this.#unheard.delete(other)) continue;
      this.#filter("--delete", other);
      other.heal(this);
    }
  }

  /** Where the test finds a file of the machine's /etc, /var/lib or `~`, also while the machine is off. */
  path(onMachine: string): string {
    return join(this.#parts.disk, onMachine.replace(/^~/, "home"));
  }

  read(onMachine: string): string {
    return readFileSync(this.path(onMachine), "utf8");
  }

  /** For /var/lib and `~`. Write to /etc with `run`, because a mounted overlay may miss a change from outside. */
  write(onMachine: string, text: string): void {
    mkdirSync(dirname(this.path(onMachine)), { recursive: true });
    writeFileSync(this.path(onMachine), text);
  }

  /** Its agent's log, in JSON lines. */
  log(): string {
    return unlessMissing(() => this.read(`${AGENT}.log`)) ?? "";
  }

  /** Its established TCP connections, each end as `address:port`. */
  async connections(): Promise<{ readonly local: string; readonly remote: string }[]> {
    const lines = (await this.run("ss -Htn state established")).replace(/\[::ffff:([\d.]+)\]/g, "$1");
    return [...lines.matchAll(/(\S+:\d+) +(\S+:\d+)/g)].map(([, local = "", remote = ""]) => ({ local, remote }));
  }

  #inside(): string[] {
    if (this.#power === undefined) throw new Error(`${this.name} is off`);
    return ["--target", this.#power.pid, ...NAMESPACES];
  }

  #filter(change: "--append" | "--delete", other: TestMachine): void {
    if (this.#power === undefined) return;
    execFileSync("nsenter", [
      ...this.#inside(),
      "iptables",
      change,
      "INPUT",
      "--source",
      other.address,
      "--jump",
      "DROP",
    ]);
  }
}
