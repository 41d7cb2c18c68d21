import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { NoCluster, processLogs } from "@steppe/cluster";
import { didYouMean } from "@steppe/model/did-you-mean";
import { flag } from "../../flag.ts";
import { clusterCommand } from "./arguments.ts";

/**
 * Reads the log files directly, so it also works if the cluster is starting, is stopped or has lost its background
 * process.
 */
export const logs = clusterCommand({
  usage: "cluster logs [options] [NAME]",
  description: "Print the logs of one process (eu/server-1), one region (eu), or by default the whole cluster.",
  flags: { f: flag.switch("Follow the logs as they grow.") },
  maxNames: 1,
  async run({ folder, flags, names: [name] }) {
    const parts = processLogs(folder).filter(({ logFile }) => existsSync(logFile));
    if (parts.length === 0) throw new NoCluster();
    const wanted = parts.filter(({ id }) => name === undefined || id === name || id.startsWith(`${name}/`));
    if (wanted.length === 0) {
      const ids = parts.map(({ id }) => id);
      const hint = didYouMean(name ?? "", [...ids, ...ids.map((id) => id.replace(/\/.*/, ""))]);
      throw new Error(`unknown part or region ${name}: expected one of ${ids.join(", ")}${hint}`);
    }
    const files = wanted.map(({ logFile }) => logFile);
    const tail = spawn("tail", ["-n", "+1", ...(flags.f ? ["-F"] : []), ...files], { stdio: "inherit" });
    const [code] = await once(tail, "close");
    return code ?? 0;
  },
});
