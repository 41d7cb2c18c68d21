import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import {
  Cluster,
  type ClusterEvent,
  type ClusterOptions,
  type ClusterStatus,
  ContainerCluster,
  defaultFolder,
  findControls,
  hold,
  NoCluster,
  type Operation,
  type Regions,
  request,
  startHolder,
  takeDown,
} from "@steppe/cluster";
import { readArguments, UsageError } from "../command-line.ts";

export const usage = `Usage: steppe cluster <command> [options]

  Runs several regions on this machine, of real processes, and breaks them on purpose.

  up                     Start one, and leave it running.
    -regions us,eu,ap    Their names. Default us,eu,ap.
    -servers N           Servers of each region. Default 2.
    -workers N           Processes of each that only schedule. Default 0: servers schedule.
    -clients N           Node agents of each. Default 1.
    -nats-nodes N        NATS nodes of each, 1 or 3; 0: none, with one server. Default 1.
    -http-port N         HTTP API of the first server of the first region; each further region has 1000
                         more, each further server 10 more. 0: any that are free. Default 4646.
    -docker              In containers, with mutual TLS between all parts: those of deploy/compose.yaml.
                         Only links between regions can then be cut or slow.
  status                 What runs, who leads, which links are bad. Exits with 3 when something is broken.
  logs [PART] [-f]       What a part wrote, or all of them; -f goes on.
  down                   End it, and remove its data.

  kill NAME              End at once (SIGKILL). NAME is a part, eu/server-1, or a region, eu.
  stop NAME              End in order.
  restart NAME           Start again, on the data that are there.
  pause NAME             Let it stand still: connections stay open, nothing is answered.
  resume NAME
  cut NAME               Let no packet through between it and all others.
    -from NAME           Only between these two.
    -one-way             It is still heard, and hears nothing.
  slow NAME NAME         Make the link between two bad.
    -latency 80ms        Each way.
    -loss 5%             Of packets.
  heal                   Make all links good again.

  Each of these tells what clients noticed: who could not write, for how long, and what was lost.

  -json                  Print JSON.
  -dir DIR               A new or empty folder for data and logs; another folder is another cluster.

  Exit codes: 0 done; 1 not done; 2 no cluster is up.`;

const FLAGS = {
  json: "switch",
  dir: "text",
  regions: "list",
  servers: "number",
  workers: "number",
  clients: "number",
  "nats-nodes": "number",
  "http-port": "number",
  from: "text",
  "one-way": "switch",
  latency: "text",
  loss: "text",
  f: "switch",
  docker: "switch",
} as const;

type Flags = ReturnType<typeof readArguments<typeof FLAGS>>[0];

const BROKEN = 3;
const WITHOUT_NATS =
  "No nats-server was found, so each region has one server, on its embedded log. To have more: apt-get install nats-server, " +
  "brew install nats-server, or https://nats.io/download";
const HTTP_PORT = 4646;

export async function run([command = "", ...args]: readonly string[]): Promise<number> {
  const [flags, words] = readArguments(args, FLAGS);
  const folder = resolve(flags.dir ?? defaultFolder());
  try {
    switch (command) {
      case "up":
        noWords(words);
        return await up(folder, args, flags);
      case "hold":
        await hold(starter(folder, flags), folder);
        return 0;
      case "status":
        noWords(words);
        return await status(folder, flags);
      case "logs":
        return await showLogs(await statusOf(folder), words[0], flags.f);
      case "down":
        noWords(words);
        return await down(folder, flags);
      default:
        return await perform(folder, operation(command, words, flags), flags);
    }
  } catch (error) {
    if (!(error instanceof NoCluster)) throw error;
    process.stderr.write(`steppe cluster: ${error.message}\n`);
    return 2;
  }
}

async function up(folder: string, args: readonly string[], flags: Flags): Promise<number> {
  starter(folder, flags);
  const isUp = await findControls(folder).then(
    () => true,
    () => false,
  );
  if (isUp) throw new Error("a cluster is up already: `steppe cluster status` shows it, `steppe cluster down` ends it");
  const begun = performance.now();
  await startHolder(folder, args);
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  const now = await statusOf(folder);
  const hasNats = now.regions.some(({ parts }) => parts.some(({ role }) => role === "nats"));
  return print(flags, now, [
    ...describeStatus(now),
    ...(hasNats || flags["nats-nodes"] === 0 ? [] : ["", WITHOUT_NATS]),
    "",
    `Ready after ${seconds} s. It runs until \`steppe cluster down\`.`,
  ]);
}

async function down(folder: string, flags: Flags): Promise<number> {
  const left = await takeDown(folder);
  if (left.length === 0) return print(flags, {}, ["The cluster is down, and its data are removed."]);
  return print(flags, { left }, [
    "The cluster is down.",
    `Left in ${folder}, because Steppe did not create them or may not remove them: ${left.join(", ")}`,
  ]);
}

async function status(folder: string, flags: Flags): Promise<number> {
  const now = await statusOf(folder);
  print(flags, now, describeStatus(now));
  const isWhole = now.regions.every(({ parts }) => parts.every(({ state }) => state === "running"));
  return isWhole && now.links.length === 0 ? 0 : BROKEN;
}

async function statusOf(folder: string): Promise<ClusterStatus> {
  const { body } = await request<ClusterStatus>("GET", `${await findControls(folder)}/v1/cluster`);
  return body;
}

async function perform(folder: string, asked: Operation, flags: Flags): Promise<number> {
  const url = `${await findControls(folder)}/v1/operations`;
  const { status, body } = await request<ClusterEvent & { error: string }>("POST", url, asked, { timeoutMs: 180_000 });
  if (status !== 200) throw new Error(body.error);
  return print(flags, body, body.lines);
}

function operation(command: string, words: readonly string[], flags: Flags): Operation {
  const [target = "", other = "", ...more] = words;
  const needs = (count: number) => {
    if (words.length < count)
      throw new UsageError(`${command} needs ${count === 1 ? "a name" : "two names"}, such as eu or eu/server-1`);
    noWords(count === 1 && other !== "" ? [other] : more);
  };
  switch (command) {
    case "kill":
    case "stop":
    case "restart":
    case "pause":
    case "resume":
      needs(1);
      return { kind: command, target };
    case "cut":
      needs(1);
      return { kind: command, target, ...(flags.from !== undefined && { from: flags.from }), oneWay: flags["one-way"] };
    case "slow":
      needs(2);
      return { kind: command, target, from: other, latencyMs: latency(flags.latency), loss: share(flags.loss) };
    case "heal":
      noWords(words);
      return { kind: command };
    case "":
      throw new UsageError("a command is needed");
    default:
      throw new UsageError(`no command ${JSON.stringify(command)}`);
  }
}

function noWords([word]: readonly string[]): void {
  if (word !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(word)}`);
}

/** Checks the flags first. */
function starter(folder: string, flags: Flags): (controls: string) => Promise<Regions> {
  const options = clusterOptions(flags);
  if (!flags.docker) return (controls) => Cluster.start({ ...options, folder, controls });
  const { servers = 2, natsNodes = 1 } = options;
  if (!(servers === 2 && natsNodes === 1) && !(servers === 3 && natsNodes === 3)) {
    throw new UsageError("with -docker a region has -servers 2 -nats-nodes 1 or -servers 3 -nats-nodes 3");
  }
  const regions = flags.regions.length > 0 ? flags.regions : ["us", "eu", "ap"];
  return () => ContainerCluster.start({ folder, regions, ha: natsNodes === 3 });
}

function clusterOptions(flags: Flags): ClusterOptions {
  const names = flags.regions.length > 0 ? flags.regions : ["us", "eu", "ap"];
  const wrong = names.find((name, i) => !/^[a-z0-9][a-z0-9-]*$/i.test(name) || names.indexOf(name) !== i);
  if (wrong !== undefined)
    throw new UsageError(`-regions needs different names of letters, digits and dashes, got ${JSON.stringify(wrong)}`);
  const natsNodes = ([0, 1, 3] as const).find((count) => count === (flags["nats-nodes"] ?? 1));
  if (natsNodes === undefined) throw new UsageError("-nats-nodes must be 0, 1 or 3");
  const port = flags["http-port"] ?? HTTP_PORT;
  return {
    regions: names.map((name, i) => ({ name, httpPort: port && port + 1000 * i })),
    servers: count("servers", flags.servers, 1),
    workers: count("workers", flags.workers, 0),
    clients: count("clients", flags.clients, 0),
    natsNodes,
  };
}

function count(name: string, value: number | undefined, min: number): number | undefined {
  if (value === undefined || (Number.isInteger(value) && value >= min && value <= 9)) return value;
  throw new UsageError(`-${name} must be a whole number from ${min} to 9`);
}

/** `80ms`, `1.5s` or milliseconds. */
function latency(text = "0"): number {
  const [, number, unit] = /^(\d+(?:\.\d+)?)(ms|s)?$/.exec(text) ?? [];
  if (number === undefined) throw new UsageError(`-latency needs a time such as 80ms, got ${JSON.stringify(text)}`);
  return Number(number) * (unit === "s" ? 1000 : 1);
}

/** `5%` or `0.05`. */
function share(text = "0"): number {
  const [, number, percent] = /^(\d+(?:\.\d+)?)(%)?$/.exec(text) ?? [];
  const value = Number(number) / (percent === undefined ? 1 : 100);
  if (!(value <= 1)) throw new UsageError(`-loss needs a share such as 5%, got ${JSON.stringify(text)}`);
  return value;
}

function print(flags: Flags, value: object, lines: readonly string[]): number {
  process.stdout.write(flags.json ? `${JSON.stringify(value, null, 2)}\n` : `${lines.join("\n")}\n`);
  return 0;
}

/** Prints what one part or region wrote, or all; `follow`: until Ctrl-C. */
async function showLogs({ regions }: ClusterStatus, name: string | undefined, follow: boolean): Promise<number> {
  const parts = regions.flatMap(({ parts }) => parts);
  const wanted = parts.filter(({ id }) => name === undefined || id === name || id.startsWith(`${name}/`));
  const files = wanted.map(({ logFile }) => logFile).filter((file) => existsSync(file));
  if (files.length === 0) throw new Error(`no ${name}: there are ${parts.map(({ id }) => id).join(", ")}`);
  const tail = spawn("tail", ["-n", "+1", ...(follow ? ["-F"] : []), ...files], { stdio: "inherit" });
  return await new Promise((resolve) => tail.once("close", (code) => resolve(code ?? 0)));
}

const HEAD = ["Part", "State", "HTTP API", "PID"];

function describeStatus({ regions, links }: ClusterStatus): string[] {
  const rows = regions.flatMap(({ leader, parts }) =>
    parts.map(({ id, state, http, pid }) => [
      id,
      id === leader ? `${state}, leads` : state,
      http || "-",
      String(pid ?? "-"),
    ]),
  );
  const widths = HEAD.map((_, column) => Math.max(...[HEAD, ...rows].map((row) => row[column]?.length ?? 0)));
  const lines = [HEAD, ...rows].map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join("  ")
      .trimEnd(),
  );
  const links_ = links.map(({ from, to, cut, latencyMs, loss }) => {
    const what = cut ? "cut" : `${latencyMs} ms, ${Math.round(loss * 1000) / 10}% lost`;
    return `${named(from)} -> ${named(to)}: ${what}`;
  });
  return links_.length === 0 ? lines : [...lines, "", "Links", ...links_];
}

function named(name: string): string {
  return name === "*" ? "all others" : name;
}
