import { execFileSync, spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../..");

let engine: string | undefined;

/** Address of a Docker engine, started if none runs. Throws with the reason where there can be none. */
export function findEngine(): string {
  engine ??= startEngine();
  return engine;
}

function startEngine(): string {
  const found = spawnSync("sh", [join(ROOT, "scripts/docker-engine.sh")], { encoding: "utf8" });
  if (found.status === 0) return found.stdout.trim();
  throw new Error(`no Docker engine can be had: ${found.stderr.trim().split("\n").at(-1)}`);
}

export function hasImages(...names: readonly string[]): boolean {
  return spawnSync("docker", ["image", "inspect", ...names]).status === 0;
}

/** Builds `steppe:dev` and `steppe-nats:dev` from local binaries if the engine lacks them, as under `isolated.sh`. */
export function buildImages(): void {
  if (hasImages("steppe:dev", "steppe-nats:dev")) return;
  execFileSync("sh", [join(ROOT, "deploy/local-base/build.sh")], { stdio: ["ignore", "ignore", "pipe"] });
}
