// A region on the files that a release stored, and the records that it serves.
import { ok } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { startNats } from "@steppe/log/internal";
import type { Process } from "../support/process.ts";
import type { Release } from "./releases.ts";
import { type Command, machinesOf, Site } from "./site.ts";
import { AS_MANAGEMENT } from "./written.ts";

export type Form = "embedded" | "journal" | "journal without its log" | "three";

export interface StoredServer {
  readonly http: string;
  readonly rpc: string;
  readonly process: Process;
  /** Kills the server with its NATS, and starts it again. Does not wait for it to serve. */
  crash(): Promise<void>;
}

export interface StoredRegion extends AsyncDisposable {
  readonly servers: readonly [StoredServer, ...StoredServer[]];
  /** Starts a node agent, on the release's files if there are any. */
  startNode(): Promise<Process>;
}

export function fixture(release: Release, name: string): string {
  return join(import.meta.dirname, `fixtures/${release}-data`, name);
}

/** The first two releases ran no NATS of their own. */
export function formsOf(release: Release): Form[] {
  const alone: Form[] = ["embedded", "journal", "journal without its log"];
  return existsSync(fixture(release, "three.tar.gz")) ? [...alone, "three"] : alone;
}

export function hasAcl(release: Release): boolean {
  return release !== "5c748c9";
}

export function unpack(release: Release, name: string, folder: string): string {
  execFileSync("tar", ["-xzf", fixture(release, `${name}.tar.gz`), "-C", folder]);
  return join(folder, name);
}

/** Sets the clock back to when the directory was written. Otherwise deadlines, launches and garbage collection change records. */
function atTimeOf(dataDir: string, steppe: Command): Command {
  const preload = join(dataDir, "../clock.cjs");
  copyFileSync(join(import.meta.dirname, "../../deploy/clock.cjs"), preload);
  const offsetMs = Math.round(statSync(join(dataDir, "server")).mtimeMs + 60_000 - Date.now());
  writeFileSync(join(dataDir, "../clock-offset"), String(offsetMs));
  return ["env", `NODE_OPTIONS=--require=${preload}`, ...[steppe].flat()];
}

/** Does not wait for the servers to serve. They have no workers, which would change the blocked evaluations. */
export async function launchStored(release: Release, form: Form, steppe: Command): Promise<StoredRegion> {
  await using stack = new AsyncDisposableStack();
  const site = stack.use(new Site());
  const { servers, command } =
    form === "three" ? await launchThree(stack, release, steppe) : await launchOne(stack, site, release, form, steppe);
  const kept = stack.move();
  return {
    servers,
    startNode() {
      if (existsSync(fixture(release, "node.tar.gz"))) unpack(release, "node", site.folder);
      return site.start("node", command, { client: { enabled: true, servers: [servers[0].rpc] } });
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

interface Launched {
  readonly servers: StoredRegion["servers"];
  readonly command: Command;
}

async function launchOne(
  stack: AsyncDisposableStack,
  site: Site,
  release: Release,
  form: Form,
  steppe: Command,
): Promise<Launched> {
  const name = form === "embedded" ? form : "journal";
  const command = atTimeOf(unpack(release, name, site.folder), steppe);
  const store = form === "journal" ? { storeDir: unpack(release, "nats", site.folder) } : {};
  const config = {
    server: { enabled: true, bootstrap_expect: 1, num_schedulers: 0 },
    ...(hasAcl(release) && { acl: { enabled: true } }),
    ...(name === "journal" && { nats: { servers: [stack.use(await startNats(store)).url], replicas: 1 } }),
  };
  const server = {
    process: await site.spawn(name, command, config),
    http: site.http(name),
    rpc: site.rpc(name),
    async crash() {
      await server.process.kill();
      server.process = await site.spawn(name, command, config);
    },
  };
  return { servers: [server], command };
}

async function launchThree(stack: AsyncDisposableStack, release: Release, steppe: Command): Promise<Launched> {
  const machines = stack.use(machinesOf((): Command => command));
  const three = await machines.three();
  unpack(release, "three", machines.folder);
  const command = atTimeOf(three[0].dataDir, steppe);
  const gossip: string[] = JSON.parse(readFileSync(fixture(release, "written.json"), "utf8")).gossip;
  const moved = (address: string) => three[gossip.indexOf(address)]?.gossip ?? address;
  for (const machine of three) {
    // Without a join list, only the stored addresses lead to the others. They get this run's ports.
    machine.configure("global", 3, [], "acl { enabled = true }\nserver { num_schedulers = 0 }");
    const file = join(machine.dataDir, "server/nats/peers.json");
    writeFileSync(file, readFileSync(file, "utf8").replace(/127\.0\.0\.1:\d+/g, moved));
    await machine.launch();
  }
  const servers = three.map(
    (machine): StoredServer => ({
      http: machine.http,
      rpc: `127.0.0.1:${machine.ports.rpc}`,
      get process() {
        return machine.process;
      },
      async crash() {
        await machine.crash();
        await machine.launch();
      },
    }),
  );
  return { servers: servers as [StoredServer, ...StoredServer[]], command };
}

export async function untilStarted({ servers }: StoredRegion): Promise<void> {
  await Promise.all(servers.map(({ process }) => process.line(({ msg }) => msg === "agent started")));
}

/** Restores the snapshot that an operator saved of the release's embedded log. */
export async function restoreSnapshot(release: Release, { http, process }: StoredServer): Promise<void> {
  const body = gunzipSync(readFileSync(fixture(release, "operator-snapshot.gz")));
  const restored = await fetch(`${http}/v1/operator/snapshot`, { method: "PUT", body, headers: AS_MANAGEMENT });
  ok(restored.ok, await restored.text());
  await process.line(({ msg }) => ["server restarted", "the server serves again"].includes(msg));
}
