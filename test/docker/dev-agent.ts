// An agent that runs containers of the small image.
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { startAgent } from "../support/steppe.ts";
import { findEngine } from "./engine.ts";
import { areReattached, containers, docker, IMAGE, purgeJobs, runSleepers, startsOf } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

export interface DevAgent {
  readonly folder: string;
  readonly http: string;
  /** Resolves with the HTTP address of the restarted agent, which has the same data directory. */
  killAndRestart(): Promise<string>;
  /** Removes the agent, its jobs and the image. */
  close(): Promise<void>;
}

export async function startDevAgent(): Promise<DevAgent> {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
  const folder = mkdtempSync(join(tmpdir(), "steppe-docker-agent-"));
  const config = join(folder, "agent.hcl");
  // `SEED_JOB` requests more CPU than a machine with two cores has.
  writeFileSync(config, "client {\n  cpu_total_compute = 10000\n}\n");
  const start = () => startAgent("-dev", "-dc", "us2", "-data-dir", join(folder, "data"), "-config", config);
  let agent = await start();
  const close = async (): Promise<void> => {
    await purgeJobs(agent.http);
    await agent.process.stop(DEADLINE_MS);
    docker("rmi", IMAGE);
    removeTreeSync(folder);
  };
  const killAndRestart = async (): Promise<string> => {
    await agent.process.kill();
    agent = await start();
    return agent.http;
  };
  return {
    folder,
    get http() {
      return agent.http;
    },
    killAndRestart,
    close,
  };
}

export async function expectToSurviveKill(agent: DevAgent, count: number): Promise<void> {
  const allocations = await runSleepers(agent.http, "many", count);
  const before = containers();
  const starts = startsOf(before);
  expect(before).toHaveLength(count);
  const http = await agent.killAndRestart();
  await until("all tasks are reattached", () => areReattached(http, allocations));
  expect([containers(), startsOf(before)]).toEqual([before, starts]);
  const after = (await call("GET", `${http}/v1/job/many/allocations`)).body;
  expect(after.map((it: Json) => [it.ID, it.ClientStatus]).sort()).toEqual(
    allocations.map((it: Json) => [it.ID, "running"]).sort(),
  );
}
