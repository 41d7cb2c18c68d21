// A project whose PostgreSQL keeps its data in `./data`, and the ways to tell what a run has done to that data.
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished } from "vitest";
import { newFolder } from "../chaos/databases/example.ts";
import { composeIn } from "./compose-projects.ts";

export const POSTGRES_IMAGE = "steppe-test/postgres";
const NOBODY = 65_534;
const START = `[ -d /pg/data/base ] || { initdb -U postgres -A trust --no-sync /pg/data && echo 'host all all all trust' >>/pg/data/pg_hba.conf; }
exec postgres -D /pg/data -c listen_addresses='*' -c unix_socket_directories= -c fsync=off`;

export const DB = {
  image: POSTGRES_IMAGE,
  user: "nobody",
  command: ["sh", "-c", START],
  volumes: ["./data:/pg/data"],
  labels: { "steppe.region": "eu" },
};

/** The official image stops on SIGINT, which ends the clients' sessions. On SIGTERM, PostgreSQL waits for them to end. */
export const HEALTHY_DB = {
  ...DB,
  stop_signal: "SIGINT",
  stop_grace_period: "2m",
  healthcheck: { test: "psql -X -h 127.0.0.1 -U postgres -c ''", interval: "1s", start_period: "5m" },
};

/** A service in another region that runs the script once the database is up. */
export function clientOfDb(script: string, more: object = {}): object {
  return {
    image: POSTGRES_IMAGE,
    command: ["sh", "-c", script],
    depends_on: { db: { condition: "service_healthy" } },
    labels: { "steppe.region": "us" },
    ...more,
  };
}

export function newProject(project: object): string {
  const folder = newFolder();
  chmodSync(folder, 0o755);
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: "shop", ...project }));
  mkdirSync(join(folder, "data"), { mode: 0o700 });
  chownSync(join(folder, "data"), NOBODY, NOBODY);
  onTestFinished(() => void composeIn(folder, "down", "--timeout=0"));
  return folder;
}

/** Queries the user's own database. */
export function ownSql(text: string): string {
  const psql = ["psql", "-XAt", "-h", "db", "-U", "postgres", "-c", text];
  return execFileSync("docker", ["exec", "shop-db-1", ...psql], { encoding: "utf8", stdio: "pipe" }).trim();
}

/** Crash recovery empties an unlogged table. */
export const FILL_UNLOGGED = "create unlogged table if not exists cache as select generate_series(1, 100)";

/** Starts the user's own database, and checks that it was shut down cleanly after `FILL_UNLOGGED`. */
export async function expectCleanShutdown(folder: string): Promise<void> {
  composeIn(folder, "up", "--detach", "db");
  const rows = await eventually(() => ownSql("select count(*) from cache"));
  const log = composeIn(folder, "logs", "db");
  expect([rows, /database system was (shut down|interrupted)/.exec(log)?.[1]]).toEqual(["100", "shut down"]);
}
