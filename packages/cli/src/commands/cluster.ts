import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import {
  type ClusterStatus,
  defaultFolder,
  findControls,
  hold,
  NoCluster,
  request,
  startHolder,
  takeDown,
} from "@steppe/cluster";
import { readArguments } from "../command-line.ts";
import { noWords, print } from "./cluster/common.ts";
import { OPERATIONS_HELP, runOperation } from "./cluster/operations.ts";
import { checkUpFlags, start, UP_FLAGS, UP_HELP } from "./cluster/up-flags.ts";

export const usage: string = `Usage: steppe cluster <command> [options]

  Runs several regions on this machine, of real processes, and breaks them on purpose.

  up                     Start one, and leave it running.
${UP_HELP}
  status                 What runs, who leads, which links are bad. Exits with 3 when something is broken.
  logs [PART] [-f]       What a part wrote, or all of them; -f goes on.
  down                   End it, and remove its data.

${OPERATIONS_HELP}

  -json                  Print JSON.
  -dir DIR               A new or empty folder for data and logs; another folder is another cluster.

  Exit codes: 0 done; 1 not done; 2 no cluster is up.`;

const FLAGS = {
  json: "switch",
  dir: "text",
  ...UP_FLAGS,
  f: "switch",
} as const;

type Flags = ReturnType<typeof readArguments<typeof FLAGS>>[0];

const BROKEN = 3;
const WITHOUT_NATS =
  "No nats-server was found, so each region has one server, on its embedded log. To have more: apt-get install nats-server, " +
  "brew install nats-server, or https://nats.io/download";

export async function run([command = "", ...args]: readonly string[]): Promise<number> {
  const [flags, words] = readArguments(args, FLAGS, { keepUnknown: true });
  const folder = resolve(flags.dir ?? defaultFolder());
  try {
    switch (command) {
      case "up":
        noWords(words);
        return await up(folder, args, flags);
      case "hold":
        await hold((controls) => start(flags, { folder, controls }), folder);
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
        return await runOperation(command, args);
    }
  } catch (error) {
    if (!(error instanceof NoCluster)) throw error;
    process.stderr.write(`steppe cluster: ${error.message}\n`);
    return 2;
  }
}

async function up(folder: string, args: readonly string[], flags: Flags): Promise<number> {
  checkUpFlags(flags);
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
