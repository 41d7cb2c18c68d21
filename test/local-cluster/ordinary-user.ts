// `steppe` as a user without privileges.
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { afterAll, beforeAll } from "vitest";
import { dependentService } from "../support/dependent-service.ts";

const UID = 54_321;
export const SMALL = ["-regions", "us,eu", "-nats-nodes", "0", "-http-port", "0"];
export const home = mkdtempSync(join(tmpdir(), "steppe-user-"));
export const node = join(home, "node");

/** With the compile cache that bin/steppe sets. */
const ENV = { HOME: home, PATH: "/usr/bin:/bin", NODE_COMPILE_CACHE: join(home, ".cache/steppe/compile") };
export const AS_USER = { uid: UID, gid: UID, cwd: home, env: ENV };

export function steppe(args: readonly string[], PATH = AS_USER.env.PATH): Promise<{ code: unknown; output: string }> {
  const options = { ...AS_USER, env: { ...AS_USER.env, PATH } };
  return new Promise((resolve) => {
    execFile(node, ["dist/steppe.js", ...args.toSpliced(2, 0, "-dir", "cluster")], options, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    );
  });
}

/** The user's processes, without zombies. */
export const processes = () =>
  spawnSync("pgrep", ["-a", "-r", "R,S,D,T", "-u", String(UID)], { encoding: "utf8" }).stdout;

/** Copies Steppe into `home`, because the checkout may be in a directory that only root can enter. */
export function useHome(): void {
  beforeAll(async () => {
    const root = join(import.meta.dirname, "../..");
    cpSync(process.execPath, node);
    cpSync(dirname((await steppeCommand()).at(-1) as string), join(home, "dist"), { recursive: true });
    cpSync(join(root, "package.json"), join(home, "package.json"));
    for (const [name, text] of Object.entries(dependentService({ node }))) writeFileSync(join(home, name), text);
    execFileSync("chown", ["-R", `${UID}:${UID}`, home]);
  });

  afterAll(async () => {
    await steppe(["cluster", "down"]);
    rmSync(home, { recursive: true });
  });
}
