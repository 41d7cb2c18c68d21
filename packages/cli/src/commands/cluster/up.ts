import { constants } from "node:os";
import { tokenHeader } from "@steppe/api-client";
import {
  checkLogLevel,
  findControls,
  NoCluster,
  type Recipe,
  readState,
  request,
  runDaemon,
  sendSignal,
  startDaemon,
  takeDown,
} from "@steppe/cluster";
import type { NodeListStub } from "@steppe/proto";
import { pauseLogin } from "../../api/login.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { clusterCommand, JSON_FLAGS, warn } from "./arguments.ts";
import { firstSteps } from "./first-steps.ts";
import { print } from "./print.ts";
import { describeStatus, type Status, statusOf } from "./status.ts";
import { checkUpFlags, conflicts, relayConfig, SETTING_FLAGS, settingsOf, start, type UpFlags } from "./up-flags.ts";

const FLAGS = {
  ...SETTING_FLAGS,
  fresh: flag.switch("Delete the existing cluster first, whether it is running or stopped."),
  "end-with": flag.number(
    "PID",
    "Stop the cluster and delete its data when this process ends, even if it is killed. In a shell script, pass `$$`.",
  ),
  ...JSON_FLAGS,
};

export const up = clusterCommand({
  usage: "cluster up [options]",
  description: "Start a cluster in the background, or resume a stopped one.",
  flags: FLAGS,
  async run({ folder, flags, args }) {
    pauseLogin();
    checkEndWith(flags["end-with"]);
    checkLogLevel(flags["log-level"]);
    if (!flags.fresh) await refuseExisting(folder, flags);
    const isResumed = !flags.fresh && readState(folder) !== undefined;
    if (!isResumed) checkUpFlags(flags);
    const log = flags.json ? undefined : (line: string) => void process.stderr.write(`${line}\n`);
    if (flags.fresh) await takeDown(folder, log).catch(unlessNoCluster);

    const begun = performance.now();
    const seconds = (): string => ((performance.now() - begun) / 1000).toFixed(1);
    const progress = (line: string): void => {
      if (!flags.json) process.stderr.write(`${seconds().padStart(5)} s  ${line}\n`);
    };
    const signal = interruption(() => progress("Interrupted: stopping what was started"));
    progress(`${isResumed ? "Resuming the" : "Creating a"} cluster in ${folder}`);
    try {
      await startDaemon(folder, args, {
        signal,
        onMessage({ kind, text }) {
          if (kind === "progress") progress(text);
          if (kind === "warning") warn(text);
        },
      });
    } catch (error) {
      if (!signal.aborted) throw error;
      return signal.reason;
    }
    const ready = `Ready after ${seconds()} s. Stop the cluster with \`steppe cluster down\`.`;
    const now = await statusOf(folder);
    const taskAddresses = await taskAddressesOf(now);
    const noun = taskAddresses.length === 1 ? "address" : "addresses";
    const hint = now.network && !now.containers ? " To reach one: steppe cluster exec curl ADDRESS:PORT" : "";
    const tasks = taskAddresses.length === 0 ? [] : [`Tasks get the ${noun} ${taskAddresses.join(", ")}.${hint}`];
    const dockerJobs =
      now.containers && !now.containers.dockerJobs ? ["Jobs with the docker driver require -docker-jobs."] : [];
    const lines = [...describeStatus(now), "", ...tasks, ...dockerJobs, ...firstSteps(now), ready];
    return print(flags, { ...now, taskAddresses }, lines);
  },
});

export const daemon = clusterCommand({
  usage: "cluster hold [options]",
  description: "The background process that `up` starts.",
  flags: FLAGS,
  async run({ folder, flags }) {
    const logLevel = flags["log-level"];
    checkLogLevel(logLevel);
    const recipe: Recipe = {
      start: (options) => start(flags, { ...options, config: relayConfig(flags.relay), logLevel }),
      restoredConfig: (settings) => relayConfig(settings.relay === "true"),
      settings: (cluster) => settingsOf(flags, cluster),
    };
    await runDaemon(folder, recipe, flags["end-with"]);
    return 0;
  },
});

function checkEndWith(pid: number | undefined): void {
  if (pid === undefined || (pid > 0 && sendSignal(pid, 0))) return;
  throw new UsageError(`-end-with must be the PID of a running process of this user, got ${pid}`);
}

/** The IP addresses that nodes give their tasks. Skips a region that does not respond: the cluster is still up. */
async function taskAddressesOf({ regions, token }: Status): Promise<string[]> {
  const headers = tokenHeader(token);
  const ofRegions = regions.map(async ({ parts }) => {
    const server = parts.find(({ role }) => role === "server");
    if (server === undefined) return [];
    const url = `${server.http}/v1/nodes?resources=true`;
    const answer = await request<NodeListStub[]>("GET", url, undefined, { headers }).catch(() => undefined);
    return answer?.status === 200
      ? answer.body.flatMap(({ NodeResources }) => NodeResources?.Networks[0]?.IP ?? [])
      : [];
  });
  return [...new Set((await Promise.all(ofRegions)).flat())];
}

async function refuseExisting(folder: string, flags: UpFlags): Promise<void> {
  if (await findControls(folder).catch(unlessNoCluster)) {
    throw new Error(
      "a cluster is already running: show it with `steppe cluster status`, or delete it with `steppe cluster down`",
    );
  }
  const stopped = readState(folder);
  const differences = stopped === undefined ? [] : conflicts(flags, stopped.settings);
  if (differences.length === 0) return;
  throw new Error(
    `${folder} contains a stopped cluster whose ${differences.join("; ")}. Omit these flags to resume it, or add -fresh to delete it`,
  );
}

/** Aborts when the process is interrupted. The abort reason is the exit code: 128 plus the signal number. */
function interruption(onInterrupt: () => void): AbortSignal {
  const controller = new AbortController();
  controller.signal.addEventListener("abort", onInterrupt);
  for (const name of ["SIGINT", "SIGTERM"] as const)
    process.once(name, () => controller.abort(128 + constants.signals[name]));
  return controller.signal;
}

function unlessNoCluster(error: unknown): undefined {
  if (!(error instanceof NoCluster)) throw error;
}
