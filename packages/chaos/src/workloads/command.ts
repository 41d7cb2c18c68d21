import { type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { sendSignal } from "@steppe/cluster";
import { TEXT } from "../schema/field-types.ts";
import { runningServers } from "../target/api.ts";
import { openProxy } from "../target/proxy.ts";
import { DETAIL_MAX } from "./attempt.ts";
import type { ProbeKind } from "./probe-kind.ts";
import type { WorkloadContext } from "./workload.ts";

export const COMMAND_PROBE: ProbeKind<{ readonly command: string }> = {
  property: "command",
  fields: { command: ["command", TEXT], dir: ["dir", TEXT] },
  acceptsRegion: true,
  runsUserCode: true,
  // Starting a process costs more than a request does.
  pace: { intervalMs: 500, timeoutMs: 5_000 },
  parse: (text) => ({ command: text.replace(/^(cmd|command):/, "") }),
  defaultName: ({ command }) => command,
  plan({ dir = ".", ...probe }) {
    if (!statSync(dir, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`dir ${dir} is not a directory`);
    return { ...probe, dir: resolve(dir) };
  },
  // The shell's exit codes for a command that it cannot execute or find.
  isPermanent: (message) => /^exit code 12[67]\b/.test(message),
  createClient({ command, dir, region }, context) {
    const { target } = context;
    let proxy: Promise<string> | undefined;
    return {
      async attempt(signal) {
        if (target.containers) proxy ??= openProxy(target, context.signal);
        // To curl, an empty proxy is none, so the same command works on every cluster.
        const env = { ...environment(context, region), STEPPE_PROXY: (await proxy) ?? "" };
        const launcher = target.network && !target.containers ? await target.commandIn?.(region) : undefined;
        signal.throwIfAborted();
        return await runCommand(command, signal, { cwd: dir, env }, launcher);
      },
    };
  },
};

/** Passes on exit code 0. The command has a process group of its own, so that nothing it starts outlives the attempt. */
export async function runCommand(
  command: string,
  signal: AbortSignal,
  options: SpawnOptions,
  launcher: readonly string[] = [],
): Promise<undefined> {
  const [program = "", ...args] = [...launcher, "/bin/sh", "-c", command];
  const child = spawn(program, args, { ...options, detached: true, stdio: ["ignore", "pipe", "pipe"] });
  const killGroup = (): void => {
    signal.removeEventListener("abort", killGroup);
    child.off("exit", killGroup);
    if (child.pid !== undefined) sendSignal(-child.pid, "SIGKILL");
  };
  signal.addEventListener("abort", killGroup);
  child.on("exit", killGroup);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    signal.addEventListener("abort", () => stream.destroy());
    stream.setEncoding("utf8").on("data", (text) => {
      output = `${output}${text}`.slice(-DETAIL_MAX / 2);
    });
  }
  const [code, killedBy] = await once(child, "close");
  if (code === 0) return;
  const tail = output.replace(/[\s\p{Cc}]+/gu, " ").trim();
  throw new Error(`${code === null ? `killed by ${killedBy}` : `exit code ${code}`}${tail && `: ${tail}`}`);
}

function environment({ target, regions }: WorkloadContext, home = regions[0]): NodeJS.ProcessEnv {
  const addressOf = (region = ""): string | undefined =>
    (runningServers(target, region)[0] ?? target.parts.find((it) => it.region === region && it.role === "server"))
      ?.http;
  return {
    // The user's own NOMAD_ variables point at another cluster.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^NOMAD_(?!VAR_)/.test(name))),
    ...Object.fromEntries(regions.map((it) => [`NOMAD_ADDR_${it.toUpperCase().replaceAll("-", "_")}`, addressOf(it)])),
    NOMAD_ADDR: addressOf(home),
    NOMAD_TOKEN: target.token,
  };
}
