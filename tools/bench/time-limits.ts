// Limits on real time that the tests do not assert, because a busy machine can miss them.
import { Cluster, until } from "@steppe/cluster";
import { createParseJob } from "@steppe/jobspec/files";
import { SingletonNode, STUBBORN_SCRIPT } from "../../packages/node-agent/src/testing/singleton-node.ts";
import { findEngine } from "../../test/docker/engine.ts";
import { containerNode, IMAGE, removeContainerNode } from "../../test/docker/fenced-container.ts";
import { importSmallImage } from "../../test/docker/small-image.ts";
import { call } from "../../test/support/api.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

const TTL_SECONDS = 8;
/** Far above the limits, so that a miss still gives a figure. */
const WAIT = { timeoutMs: 120_000, pauseMs: 10 };

type Case = readonly [what: string, limit: number, measure: () => Promise<number>];
type EndRenewals = (node: SingletonNode) => unknown;

const LOSSES: Readonly<Record<string, EndRenewals>> = {
  "its node is cut off": (node) => node.send("cut off"),
  "its agent is killed": (node) => node.signalAgent("SIGKILL"),
  "its agent hangs": (node) => node.signalAgent("SIGSTOP"),
};

const CASES: readonly Case[] = [
  ...Object.entries(LOSSES).flatMap(([loss, endRenewals]): Case[] => [
    [`a singleton's process ends after ${loss}`, TTL_SECONDS, () => processFencing(endRenewals)],
    [`a singleton's container ends after ${loss}`, TTL_SECONDS, () => containerFencing(endRenewals)],
  ]),
  ["a request for a region that hangs is refused", 7, refusal],
  ["a stream from a region that hangs ends", 6, streamEnd],
  ["the slowest relayed request, while the dead link is dialled", 1, slowestRelayed],
  ["a job file that compares 20,000 lists with each other is parsed", 5, parsing],
];

export const timeLimits: Scenario = {
  name: "time-limits",
  summary: "whether fencing, refusals, the relay and the parser keep their limits; fails if not (needs Docker)",
  async run() {
    const rows = [];
    for (const [what, limit, measure] of CASES) {
      const { seconds } = await rounds(ROUNDS, async () => ({ seconds: await measure() }));
      rows.push({ what, seconds, limit });
    }
    return [
      {
        title: "Time limits",
        columns: ["what", "s", "limit"],
        rows: rows.map(({ what, seconds, limit }) => [what, seconds, String(limit)]),
        hasFailed: rows.some(({ seconds, limit }) => seconds.max > limit),
      },
    ];
  },
};

async function secondsOf(work: () => unknown): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}

async function processFencing(endRenewals: EndRenewals): Promise<number> {
  const Config = { command: "/bin/sh", args: ["-c", STUBBORN_SCRIPT] };
  const node = new SingletonNode({ Driver: "raw_exec", Config }, TTL_SECONDS * 1000);
  await using _ = { [Symbol.asyncDispose]: () => node.remove() };
  return await fencing(node, endRenewals);
}

async function containerFencing(endRenewals: EndRenewals): Promise<number> {
  process.env.DOCKER_HOST = findEngine();
  const engine = { driver: "docker", endpoint: process.env.DOCKER_HOST } as const;
  importSmallImage(IMAGE);
  const node = containerNode(engine, TTL_SECONDS * 1000);
  await using _ = { [Symbol.asyncDispose]: () => removeContainerNode(engine, node) };
  return await fencing(node, endRenewals);
}

/** The task ignores SIGTERM. */
async function fencing(node: SingletonNode, endRenewals: EndRenewals): Promise<number> {
  node.startAgent();
  await until("the task runs", () => node.update?.ClientStatus === "running" && node.log.length > 0, WAIT);
  await endRenewals(node);
  return await secondsOf(() => until("the task has ended", () => node.taskProcesses().length === 0, WAIT));
}

function startRegions(regions: readonly string[], relay = false): Promise<Cluster> {
  const config = () => ({ federation: { follow: [], relay } });
  return Cluster.start({ regions, natsNodes: 0, clients: 0, logFolder: false, config });
}

async function refusal(): Promise<number> {
  await using cluster = await startRegions(["us", "eu"]);
  await cluster.pause("eu/server-1");
  const ask = () => call("GET", `${cluster.region("us").http}/v1/jobs?region=eu`);
  return await secondsOf(() => until("a refusal", async () => (await ask()).text === "No path to region", WAIT));
}

async function streamEnd(): Promise<number> {
  await using cluster = await startRegions(["us", "eu"]);
  const events = await fetch(`${cluster.region("us").http}/v1/event/stream?region=eu`);
  if (!events.ok) throw new Error(await events.text());
  await cluster.pause("eu/server-1");
  return await secondsOf(() => events.text().catch(() => undefined));
}

async function slowestRelayed(): Promise<number> {
  await using cluster = await startRegions(["us", "eu", "ap"], true);
  const get = (path: string) => call("GET", `${cluster.region("us").http}/v1/${path}`);
  const isRelayed = async () => (await get("jobs?region=eu")).status === 200;
  await cluster.cut("us", { from: "eu" });
  await until("us has lost the link", async () => !(await get("operator/region/eu")).body.Reachable, WAIT);
  await until("a request is relayed", isRelayed, WAIT);
  let slowest = 0;
  // Long enough for two attempts to dial the direct link, which take 1.5 s to fail.
  for (const endMs = performance.now() + 4_000; performance.now() < endMs; ) {
    slowest = Math.max(slowest, await secondsOf(() => until("a request is relayed", isRelayed, WAIT)));
  }
  return slowest;
}

function parsing(): Promise<number> {
  const parse = createParseJob({ wallNs: () => 0 }, { id: () => "", bytes: (length) => new Uint8Array(length) });
  const lists = "[for i in range(20000) : [i]]";
  return secondsOf(() => parse(`job "j" { meta { v = length(setsubtract(distinct(${lists}), ${lists})) } }`, ""));
}
