// `steppe chaos run` as a process, and the example that its tests use.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { steppeCommand } from "@steppe/cluster/internal";

export const EXAMPLES = join(import.meta.dirname, "../../examples/chaos");
export const TRAEFIK_SCENARIO = join(EXAMPLES, "../traefik/scenario.hcl");
const SHOP_FILE = join(EXAMPLES, "shop.nomad.hcl");
export const SHOP: readonly string[] = ["-job", SHOP_FILE, "-probe", "service:shop/health"];
export const ONLY_IN_EU: readonly string[] = ["-var", 'regions=["eu"]'];

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `steppe` in a folder, on the cluster in its subfolder `cluster`. `onProgress` gets all of standard error so far. */
export async function steppeIn(
  cwd: string,
  args: readonly string[],
  onProgress?: (stderr: string, child: ChildProcess) => void,
): Promise<Ended> {
  const [command = "", ...first] = await steppeCommand();
  const child = spawn(command, [...first, ...args, "-dir", "cluster"], { cwd });
  let stderr = "";
  child.stderr.on("data", (piece) => {
    stderr += piece;
    onProgress?.(stderr, child);
  });
  const [stdout, [code]] = await Promise.all([text(child.stdout), once(child, "close")]);
  return { code, stdout, stderr };
}
