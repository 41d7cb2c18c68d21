import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { NoCluster, partLogs } from "@steppe/cluster";
import { argumentsOf } from "./arguments.ts";

/** Reads the files, so that it works for a cluster that is starting or stopped, or has lost its holder. */
export async function logs(args: readonly string[]): Promise<number> {
  const { folder, flags, words } = argumentsOf(args, { f: "switch" }, 1);
  const [name] = words;
  const parts = partLogs(folder).filter(({ logFile }) => existsSync(logFile));
  if (parts.length === 0) throw new NoCluster();
  const wanted = parts.filter(({ id }) => name === undefined || id === name || id.startsWith(`${name}/`));
  if (wanted.length === 0) throw new Error(`no ${name}: there are ${parts.map(({ id }) => id).join(", ")}`);
  const files = wanted.map(({ logFile }) => logFile);
  const tail = spawn("tail", ["-n", "+1", ...(flags.f ? ["-F"] : []), ...files], { stdio: "inherit" });
  const [code] = await once(tail, "close");
  return code ?? 0;
}
