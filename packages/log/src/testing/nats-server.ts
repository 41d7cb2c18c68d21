import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import { findNatsServer } from "@steppe/runtime/nats-binary";

export interface NatsServerOptions {
  /** Where streams are kept. Default: a fresh folder, removed when the server is disposed. */
  readonly storeDir?: string;
  readonly name?: string;
  readonly cluster?: { readonly name: string; readonly port: number; readonly routes: readonly string[] };
  /** More arguments of nats-server, such as `["-c", file]`. */
  readonly args?: readonly string[];
}

/** A nats-server process with JetStream, on loopback. Its port stays the same over restarts. */
export interface NatsServer extends AsyncDisposable {
  readonly url: string;
  readonly port: number;
  readonly storeDir: string;
  /** Undefined while the server is stopped. */
  readonly pid: number | undefined;
  /** Sends SIGTERM and waits for the process to exit. */
  stop(): Promise<void>;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>;
  /** Sends SIGSTOP and waits until the process is suspended. Connections stay open but get no responses. */
  pause(): Promise<void>;
  resume(): void;
  /** Stops the server if it is running, and starts it again with the same port and files. */
  restart(): Promise<void>;
  /** The process's recent stdout and stderr, for diagnosing a failed test. */
  output(): string;
}

export interface NatsCluster extends AsyncDisposable {
  readonly servers: readonly NatsServer[];
  readonly urls: readonly string[];
}

const STOP_TIMEOUT_MS = 15_000;
const START_ATTEMPTS = 3;

/** Starts one nats-server and waits until it takes connections. */
export async function startNats(options: NatsServerOptions = {}): Promise<NatsServer> {
  const binary = findBinary();
  const temporary = options.storeDir === undefined;
  const storeDir = options.storeDir ?? (await mkdtemp(join(tmpdir(), "steppe-nats-")));
  await mkdir(storeDir, { recursive: true });
  for (let attempt = 1; ; attempt++) {
    const server = new NatsProcess(binary, await freePort(), storeDir, temporary, options);
    try {
      await server.start();
      return server;
    } catch (error) {
      await server.kill();
      // Another process may have taken the port since it was chosen.
      if (attempt === START_ATTEMPTS || !server.output().includes("address already in use")) throw error;
    }
  }
}

/** How the servers of a cluster reach each other, when not directly. */
export interface NatsRoutes {
  /** The address that server `from` dials for server `to`, whose cluster port is `port`. Servers count from 0. */
  readonly between: (from: number, to: number, port: number) => Promise<string>;
  /** The cluster address that each server advertises. Given the real address, servers would also connect directly. */
  readonly advertised: string;
}

/** Starts a cluster of `size` servers. */
export async function startNatsCluster(size: number, name = "steppe-test", via?: NatsRoutes): Promise<NatsCluster> {
  const ports = await Promise.all(Array.from({ length: size }, freePort));
  const startOne = async (listen: number, from: number) => {
    const addresses = ports.map((port, to) =>
      via === undefined || from === to ? `127.0.0.1:${port}` : via.between(from, to, port),
    );
    const routes = (await Promise.all(addresses)).map((address) => `nats://${address}`);
    const args = via === undefined ? [] : ["--cluster_advertise", via.advertised];
    return await startNats({ name: `${name}-${from + 1}`, cluster: { name, port: listen, routes }, args });
  };
  const servers = await Promise.all(ports.map(startOne));
  return {
    servers,
    urls: servers.map((server) => server.url),
    async [Symbol.asyncDispose]() {
      await Promise.all(servers.map((server) => server[Symbol.asyncDispose]()));
    },
  };
}

class NatsProcess implements NatsServer {
  readonly port: number;
  readonly url: string;
  readonly storeDir: string;
  readonly #binary: string;
  readonly #temporary: boolean;
  readonly #args: readonly string[];
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #output = "";

  constructor(binary: string, port: number, storeDir: string, temporary: boolean, options: NatsServerOptions) {
    this.#binary = binary;
    this.port = port;
    this.url = `nats://127.0.0.1:${port}`;
    this.storeDir = storeDir;
    this.#temporary = temporary;
    this.#args = argumentsOf(port, storeDir, options);
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  async start(): Promise<void> {
    const child = spawn(this.#binary, this.#args, { stdio: ["ignore", "pipe", "pipe"] });
    this.#child = child;
    child.stdout.on("data", (text) => this.#keep(text));
    child.stderr.on("data", (text) => this.#keep(text));
    this.#exited = new Promise((resolve) => {
      const ended = (cause: unknown) => {
        if (cause instanceof Error) this.#keep(cause.message);
        process.off("exit", reap);
        this.#child = undefined;
        resolve();
      };
      child.once("exit", ended);
      child.once("error", ended);
    });
    // A test run that dies must not leave servers behind.
    const reap = () => child.kill("SIGKILL");
    process.once("exit", reap);
    await this.#ready();
  }

  async stop(): Promise<void> {
    this.#child?.kill("SIGTERM");
    this.#child?.kill("SIGCONT");
    const timer = setTimeout(() => this.#child?.kill("SIGKILL"), STOP_TIMEOUT_MS);
    await this.#exited;
    clearTimeout(timer);
  }

  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#exited;
  }

  async pause(): Promise<void> {
    this.#child?.kill("SIGSTOP");
    // Signal delivery is asynchronous: each thread stops when it next runs.
    await until("nats-server to stand still", () => standsStill(this.#child?.pid));
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }

  output(): string {
    return this.#output;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    if (this.#temporary) await rm(this.storeDir, { recursive: true, force: true });
  }

  #keep(text: unknown): void {
    this.#output = (this.#output + String(text)).slice(-64 * 1024);
  }

  async #ready(): Promise<void> {
    await until("nats-server to take connections", () => this.#child === undefined || greets(this.port));
    if (this.#child === undefined) throw new Error(`nats-server ended while starting:\n${this.#output}`);
  }
}

function argumentsOf(port: number, storeDir: string, { name, cluster, args = [] }: NatsServerOptions): string[] {
  const list = ["-a", "127.0.0.1", "-p", String(port), "-js", "-sd", storeDir, "-n", name ?? `nats-${port}`];
  if (cluster !== undefined) {
    list.push("--cluster_name", cluster.name, "--cluster", `nats://127.0.0.1:${cluster.port}`);
    list.push("--routes", cluster.routes.join(","));
  }
  return [...list, ...args];
}

/** Whether a NATS server sends its INFO greeting on the port. */
function greets(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    const end = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.once("data", (data) => end(data.toString().startsWith("INFO ")));
    socket.once("error", () => end(false));
    socket.setTimeout(1000, () => end(false));
  });
}

/** Whether all threads of the process are stopped. Also true if the process is gone or `/proc` is unavailable. */
async function standsStill(pid: number | undefined): Promise<boolean> {
  if (pid === undefined) return true;
  try {
    const threads = await readdir(`/proc/${pid}/task`);
    const states = await Promise.all(threads.map((thread) => readFile(`/proc/${pid}/task/${thread}/stat`, "utf8")));
    return states.every((stat) => stat.slice(stat.lastIndexOf(")") + 2).startsWith("T"));
  } catch {
    return true;
  }
}

function findBinary(): string {
  const found = findNatsServer();
  if (found === undefined) throw new Error("nats-server is not installed: run `npm run setup`");
  return found;
}

const PORTS = 749;
const portLocks = new Map<number, Server>();

/**
 * Reserves a loopback port for a program that cannot listen on port 0. The range lies below the ports that the kernel,
 * clusters and schedulers assign. `port + 1` is left for Vault, and `port + 2` is held as a lock against other tests.
 */
export async function freePort(): Promise<number> {
  const first = randomInt(PORTS);
  for (let n = 0; n < PORTS; n++) {
    const port = 7001 + 4 * ((first + n) % PORTS);
    const [lock, probe] = [createServer().unref(), createServer()];
    try {
      await once(lock.listen(port + 2, "127.0.0.1"), "listening");
      await once(probe.listen(port, "127.0.0.1"), "listening");
      await once(probe.close(), "close");
      portLocks.set(port, lock);
      return port;
    } catch (error) {
      lock.close();
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
  throw new Error(`all ${PORTS} ports for tests are taken, ${portLocks.size} by this process: call releasePort`);
}

/** Without this, a port from `freePort` stays taken until the process exits. */
export function releasePort(port: number): void {
  portLocks.get(port)?.close();
  portLocks.delete(port);
}
