// Steppe and Nomad, started in the same shape: region "east" with two node agents and region "west".
// Each system has a Vault and a Consul of its own.
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { endProcesses, FOLDER_VARIABLE, steppeCommand } from "@steppe/cluster/internal";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import {
  CHEAPER_GO,
  type RealProgram,
  startConsul,
  startVault,
  trustRegion,
  vaultBlock,
} from "../integrations/real-programs.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { Process } from "../support/process.ts";

/** The program, by default from PATH. */
export const NOMAD: string = process.env.STEPPE_NOMAD || "nomad";
/** The list of differences holds for this release. */
export const NOMAD_VERSION = "1.11.3";

/** No address, token or proxy of whoever runs the tests may reach an agent or a command. */
export const ENVIRONMENT: NodeJS.ProcessEnv = {
  ...Object.fromEntries(
    Object.entries(process.env).map(([name, value]) => [
      name,
      /^(NOMAD|STEPPE|VAULT|CONSUL)_|_proxy$/i.test(name) ? undefined : value,
    ]),
  ),
  CHECKPOINT_DISABLE: "1",
};

const SERVER = { enabled: true, bootstrap_expect: 1, heartbeat_grace: "1m" };
const CLIENT = {
  enabled: true,
  network_interface: "lo",
  // Every scenario finds room on any machine.
  cpu_total_compute: 20_000,
  memory_total_mb: 32_768,
  // The files of ended allocations stay, however many there are and however full the disk is.
  gc_max_allocs: 10_000,
  gc_disk_usage_threshold: 100,
  gc_inode_usage_threshold: 100,
};
const RAW_EXEC = 'plugin "raw_exec" {\nconfig { enabled = true }\n}';
/**
 * Nomad copies what `chroot_env` names into each exec task, so those tasks use only the static busybox. Its java driver
 * would start a JVM every 30 seconds.
 */
const NOMAD_CLIENT = `
  options = { "driver.denylist" = "java" }
  chroot_env {
    "/usr/bin/busybox" = "/usr/bin/busybox"
    "/etc/passwd" = "/etc/passwd"
  }`;
/** What Nomad does by default. */
const STEPPE_CLIENT = `
  options {
    "env.allowlist"             = "*"
    "driver.mock_driver.enable" = true
  }`;
const clientBlocks = (folder: string): string => `
  host_volume "shared" { path = "${folder}/shared" }
  template { vault_retry { attempts = 2 } }`;
const TELEMETRY = block("telemetry", { publish_allocation_metrics: true, publish_node_metrics: true });

export type RegionName = "east" | "west";

export interface System {
  readonly name: "Steppe" | "Nomad";
  /** The command line that starts this system's own CLI. */
  readonly command: readonly string[];
  readonly folder: string;
  /** The address of each region's server. */
  readonly http: Readonly<Record<RegionName, string>>;
  /** The address of the node agent "east-client-1". */
  readonly nodeHttp: string;
  readonly vault: RealProgram;
  readonly consul: RealProgram;
  /** Kills the node agents of "east", and starts them again. Their tasks keep running. */
  restartNodeAgents(options?: RestartOptions): Promise<void>;
  close(): Promise<void>;
}

export interface RestartOptions {
  /** Kills the region's server too, and starts it only after `meanwhile`. */
  readonly withoutServers?: boolean;
  /** Runs while the node agents start. */
  readonly meanwhile?: () => Promise<void>;
}

/** What differs between starting Steppe and starting Nomad. */
interface Launcher extends Pick<System, "name" | "command"> {
  readonly agent: (folder: string, region: string, name: string, blocks: string) => Process;
  /** The port by which regions join. */
  readonly joinAt: "rpc" | "serf";
  /** Further HCL for servers. */
  readonly server: string;
  /** Further HCL for the `client` block. */
  readonly client: string;
  /** The number of node agents in "west". Only multiregion jobs run there, and Nomad refuses them. */
  readonly westClients: number;
}

export async function startSteppe(): Promise<System> {
  const command = await steppeCommand();
  return await start({
    name: "Steppe",
    command,
    agent: (...place) => agentFrom(command, writeAgentFile(...place)),
    joinAt: "rpc",
    // The machine is busy: keep the leader through a stall, and start no processes for read replicas.
    server: `${block("server", { ...SERVER, lease_ttl: "30s" })}${block("federation", { follow: [] })}`,
    client: STEPPE_CLIENT,
    westClients: 1,
  });
}

/** Throws unless the right release of Nomad is installed. */
export function needNomad(): void {
  const { stdout, error } = spawnSync(NOMAD, ["version"], { env: ENVIRONMENT, encoding: "utf8" });
  const found = error?.message ?? stdout.split("\n")[0];
  if (found !== `Nomad v${NOMAD_VERSION}`) {
    throw new Error(`this needs Nomad ${NOMAD_VERSION} (got: ${found}); put it on PATH or set STEPPE_NOMAD`);
  }
}

export async function startNomad(): Promise<System> {
  needNomad();
  const server = block("server", SERVER);
  return await start({
    name: "Nomad",
    command: [NOMAD],
    agent: nomadAgent,
    joinAt: "serf",
    server,
    client: NOMAD_CLIENT,
    westClients: 0,
  });
}

export function nomadAgent(folder: string, region: string, name: string, blocks: string): Process {
  return nomadFrom(writeAgentFile(folder, region, name, blocks));
}

/**
 * The only way to start Nomad, so that it never runs without the settings that keep it offline. `within` is the start of
 * a command line that runs it in a network namespace.
 */
export function nomadFrom(file: string, lastFile?: string, within: readonly string[] = []): Process {
  // A plugin's block replaces earlier ones whole, so one for Docker has to come last, and repeat the offline one.
  const files = [join(import.meta.dirname, "nomad-offline.hcl"), ...(lastFile === undefined ? [] : [lastFile])];
  return agentFrom(
    [...within, NOMAD],
    file,
    files.flatMap((it) => ["-config", it]),
  );
}

export async function steppeFrom(file: string, environment: NodeJS.ProcessEnv = {}): Promise<Process> {
  return agentFrom(await steppeCommand(), file, [], environment);
}

/** `removeFolder` of the file's folder ends the agent and all that it started. */
export function agentFrom(
  [program = "", ...first]: readonly string[],
  file: string,
  flags: readonly string[] = [],
  environment: NodeJS.ProcessEnv = {},
): Process {
  // Steppe's servers on loopback keep their shared key in the state folder.
  const folders = { [FOLDER_VARIABLE]: dirname(file), XDG_STATE_HOME: dirname(file) };
  const env = { ...ENVIRONMENT, ...CHEAPER_GO, ...environment, ...folders };
  return new Process(basename(file, ".hcl"), program, [...first, "agent", "-config", file, ...flags], { env });
}

function writeAgentFile(...[folder, region, name, blocks]: Parameters<Launcher["agent"]>): string {
  const file = join(folder, `${name}.hcl`);
  const common = attributes({ name, region, data_dir: join(folder, name), bind_addr: "127.0.0.1" });
  writeFileSync(file, `${common}\n${block("limits", { http_max_conns_per_client: 0 })}${blocks}\n`);
  return file;
}

/** The blocks of a node agent that runs raw_exec tasks for the server with this RPC port. */
export function nodeAgentBlocks(rpcPort: number, more = ""): string {
  return `${block("client", { ...CLIENT, servers: [`127.0.0.1:${rpcPort}`] }, more)}${RAW_EXEC}`;
}

async function start(launcher: Launcher): Promise<System> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "steppe-parity-")));
  // Tasks that run as another user must be able to traverse this directory.
  chmodSync(folder, 0o755);
  mkdirSync(join(folder, "shared"));
  writeFileSync(join(folder, "shared/greeting"), "from the host\n");
  const [vault, consul] = await Promise.all([startVault(folder), startConsul()]);
  const agents: Process[] = [vault.process, consul.process];
  const neighbours = `${vaultBlock(vault)}${block("consul", { address: new URL(consul.address).host })}${TELEMETRY}`;
  const reap = () => removeFolder(folder);
  process.once("exit", reap);
  const close = async () => {
    await Promise.all(agents.map((agent) => agent.kill()));
    process.off("exit", reap);
    reap();
  };
  const launches = new Map<string, () => Process>();
  const launch = async (name: string) => {
    const agent = launches.get(name)?.() as Process;
    agents.push(agent);
    await agent.line(({ msg }) => msg.includes("agent started"));
  };
  const add = async (region: string, name: string, role: string) => {
    const ports = { http: await freePort(), rpc: await freePort(), serf: await freePort() };
    const blocks = `${block("ports", ports)}${neighbours}${role}`;
    launches.set(`${region}-${name}`, () => launcher.agent(folder, region, `${region}-${name}`, blocks));
    await launch(`${region}-${name}`);
    return ports;
  };
  const restartNodeAgents = async ({ withoutServers = false, meanwhile }: RestartOptions = {}) => {
    const [clients, servers] = [["east-client-1", "east-client-2"], withoutServers ? ["east-server-1"] : []];
    const killed = agents.filter(({ name }) => [...clients, ...servers].includes(name));
    await Promise.all(killed.map((agent) => agent.kill()));
    const thenServers = Promise.resolve(meanwhile?.()).finally(() => Promise.all(servers.map(launch)));
    await Promise.all([...clients.map(launch), thenServers]);
  };
  const addRegion = async (region: RegionName, clients: number) => {
    const ports = await add(region, "server-1", launcher.server);
    const http = `http://127.0.0.1:${ports.http}`;
    // A node agent of Nomad that finds no leader waits many seconds before it tries again.
    await watchUntil(`${http}/v1/nodes`, () => true);
    const client = nodeAgentBlocks(ports.rpc, launcher.client + clientBlocks(folder));
    const [first] = await Promise.all(
      Array.from({ length: clients }, (_, n) => add(region, `client-${n + 1}`, client)),
    );
    const isReady = (node: Json) => node.Status === "ready" && node.Drivers.raw_exec?.Healthy;
    await watchUntil<Json[]>(`${http}/v1/nodes`, (nodes) => nodes.filter(isReady).length === clients);
    return { http, nodeHttp: `http://127.0.0.1:${first?.http}`, joinAt: `127.0.0.1:${ports[launcher.joinAt]}` };
  };
  const starting = [addRegion("east", 2), addRegion("west", launcher.westClients)] as const;
  try {
    const [east, west] = await Promise.all(starting);
    await eventually("the regions reach each other", async () => {
      await call("PUT", `${west.http}/v1/agent/join?address=${east.joinAt}`);
      for (const url of [`${east.http}/v1/nodes?region=west`, `${west.http}/v1/nodes?region=east`]) {
        const { status, text } = await call("GET", url);
        if (status !== 200) throw new Error(text);
      }
    });
    await trustRegion(vault, east.http);
    return {
      name: launcher.name,
      command: launcher.command,
      folder,
      http: { east: east.http, west: west.http },
      nodeHttp: east.nodeHttp,
      vault,
      consul,
      restartNodeAgents,
      close,
    };
  } catch (cause) {
    await Promise.allSettled(starting);
    await close();
    throw new Error(`${launcher.name} did not start`, { cause });
  }
}

function block(name: string, values: object, more = ""): string {
  return `${name} {\n${attributes(values)}${more}\n}\n`;
}

function attributes(values: object): string {
  return Object.entries(values)
    .map(([name, value]) => `${name} = ${JSON.stringify(value)}`)
    .join("\n");
}

/** Tasks outlive their agent, and as root an agent mounts a tmpfs for the secrets of each. */
export function removeFolder(folder: string): void {
  endProcesses(folder);
  const table = existsSync("/proc/mounts") ? readFileSync("/proc/mounts", "utf8") : "";
  const mounts = table.split(" ").filter((field) => field.startsWith(`${folder}/`));
  if (mounts.length > 0) execFileSync("umount", ["--lazy", ...mounts.reverse()]);
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
}
