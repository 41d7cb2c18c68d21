import { createWriteStream } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { QueryOf, Route } from "@steppe/api-client";
import { create as createArchive } from "tar";
import { type Api, apiCommand } from "../../api/connection.ts";
import { secondsOf } from "../../duration.ts";
import { flag } from "../../flag.ts";
import { print } from "../../output/print.ts";

type Readable = Exclude<Extract<Route, `GET ${string}`>, `${string}{id}${string}`>;

type Query = QueryOf<Readable>;

const ONCE: readonly Readable[] = [
  "GET /v1/agent/self",
  "GET /v1/agent/members",
  "GET /v1/regions",
  "GET /v1/namespaces",
  "GET /v1/operator/scheduler/configuration",
];
const AT_INTERVALS: readonly Readable[] = [
  "GET /v1/jobs",
  "GET /v1/deployments",
  "GET /v1/evaluations",
  "GET /v1/allocations",
  "GET /v1/nodes",
  "GET /v1/metrics",
  "GET /v1/operator/raft/configuration",
  "GET /v1/operator/regions/status",
];

export const debug = apiCommand({
  usage: "operator debug [options]",
  description: `Collects a region's state, metrics and logs into an archive for a bug report. The archive contains no
  variables or tokens, but it does contain logs and names, so review it before you share it.`,
  flags: {
    duration: flag.text("DURATION", "How long to collect. Default: 5m."),
    interval: flag.text("DURATION", "Interval between captures of state and metrics. Default: 30s."),
    "log-level": flag.text("LEVEL", "Level of the collected logs. Default: debug."),
    "node-id": flag.list(
      "NODE",
      "ID prefix of a node to collect logs from; repeatable. Default: all ready nodes, up to -max-nodes.",
    ),
    "max-nodes": flag.number("N", "Maximum number of nodes to collect logs from. Default: 10."),
    output: flag.text("DIR", "Write the files under this directory. Default: an archive in the current directory."),
  },
  maxNames: 0,
  async run({ api, flags }) {
    const durationMs = secondsOf("duration", flags.duration ?? "5m") * 1000;
    const intervalMs = Math.max(1000, secondsOf("interval", flags.interval ?? "30s") * 1000);
    const agents = await agentsOf(api, flags["node-id"], flags["max-nodes"] ?? 10);
    const folder = join(flags.output ?? ".", `steppe-debug-${new Date().toISOString().replace(/[-:]|\.\d+/g, "")}`);
    const interrupted = new AbortController();
    process.once("SIGINT", () => interrupted.abort());
    const signal = AbortSignal.any([interrupted.signal, AbortSignal.timeout(durationMs)]);
    const save = (place: string, route: Readable, query: Query = {}) =>
      capture(api, join(folder, place), route, query, signal);
    print(`Collecting for ${flags.duration ?? "5m"}; press Ctrl-C to stop early`);
    const captures = [
      ...ONCE.map((route) => save("cluster", route)),
      ...agents.flatMap(([place, query]) => [
        save(place, "GET /v1/agent/host", query),
        save(place, "GET /v1/agent/monitor", { ...query, plain: true, log_level: flags["log-level"] ?? "debug" }),
      ]),
    ];
    for (let n = 0; !signal.aborted; n++) {
      print(`    Capture interval ${n}`);
      captures.push(...AT_INTERVALS.map((route) => save(`interval/${n}`, route, { namespace: "*" })));
      await delay(intervalMs, undefined, { signal }).catch(() => undefined);
    }
    await Promise.all(captures);
    print(
      flags.output === undefined
        ? `Created debug archive: ${await pack(folder)}`
        : `Created debug directory: ${folder}`,
    );
    return 0;
  },
});

/** For each agent, its directory in the archive and the query parameters that address it. */
async function agentsOf(api: Api, prefixes: readonly string[], nodesMax: number): Promise<[string, Query][]> {
  const [{ Members, ServerRegion }, nodes] = await Promise.all([
    api.call("GET /v1/agent/members"),
    api.call("GET /v1/nodes"),
  ]);
  const servers = Members.filter(
    ({ Tags, Status }) => Status === "alive" && Tags.region === (api.connection.region || ServerRegion),
  );
  const isAsked = (id: string) => prefixes.length === 0 || prefixes.some((it) => it === "all" || id.startsWith(it));
  const chosen = nodes.filter(({ ID, Status }) => Status === "ready" && isAsked(ID)).slice(0, nodesMax);
  return [
    ...servers.map(({ Name }): [string, Query] => [`server/${encodeURIComponent(Name)}`, { server_id: Name }]),
    ...chosen.map(({ ID }): [string, Query] => [`client/${encodeURIComponent(ID)}`, { node_id: ID }]),
  ];
}

/** Saves a route's response to a file. An error is saved too, because it helps to diagnose the region. */
async function capture(api: Api, folder: string, route: Readable, query: Query, signal: AbortSignal): Promise<void> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const isLog = route === "GET /v1/agent/monitor";
  const name = join(folder, route.replace("GET /v1/", "").replaceAll("/", "-"));
  try {
    const body = await api.stream(route, { query, signal: isLog ? signal : AbortSignal.timeout(30_000) });
    await pipeline(body, createWriteStream(`${name}.${isLog ? "log" : "json"}`));
  } catch (error) {
    if (!isLog || !signal.aborted) await writeFile(`${name}.error`, `${(error as Error).message}\n`);
  }
}

async function pack(folder: string): Promise<string> {
  const file = `${folder}.tar.gz`;
  await createArchive({ file, gzip: true, mode: 0o600, cwd: dirname(folder) }, [basename(folder)]);
  await rm(folder, { recursive: true });
  return file;
}
