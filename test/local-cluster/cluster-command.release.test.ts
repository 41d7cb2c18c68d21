// `steppe cluster`, as people and scripts use it.
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterEvent, type ClusterStatus, request } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";

const [NODE = "", ...STEPPE] = await steppeCommand();
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "steppe-command-"));
});

afterAll(async () => {
  await steppe("down");
  await rm(folder, { recursive: true, force: true });
});

interface Run {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function steppe(...args: readonly string[]): Promise<Run> {
  return new Promise((resolve) => {
    execFile(NODE, [...STEPPE, "cluster", ...args, "-dir", join(folder, "cluster")], (error, stdout, stderr) => {
      resolve({ code: Number(error?.code ?? 0), stdout, stderr });
    });
  });
}

async function json<T>(...args: readonly string[]): Promise<T> {
  const { stdout, stderr } = await steppe(...args, "-json");
  expect(stderr).toBe("");
  return JSON.parse(stdout) as T;
}

test("a region that is cut off works alone, and both regions read each other's jobs after heal", async () => {
  expect(await steppe("status")).toMatchObject({ code: 2, stderr: expect.stringContaining("steppe cluster up") });
  const up = await json<ClusterStatus>("up", "-regions", "us,eu", "-servers", "2", "-http-port", "0");
  expect(up.regions.map(({ name, parts }) => [name, parts.map(({ state }) => state)])).toEqual([
    ["us", ["running", "running", "running", "running"]],
    ["eu", ["running", "running", "running", "running"]],
  ]);
  const [us = "", eu = ""] = up.regions.map(({ parts }) => parts.find(({ role }) => role === "server")?.http);
  const register = async (url: string, id: string, query = "") => {
    const { status, text } = await request("PUT", `${url}/v1/job/${id}${query}`, {
      Job: mockTaskJob(id, { count: 0 }),
    });
    return status === 200 ? "taken" : text;
  };
  const jobs = async (url: string) => {
    const { body } = await request<{ ID: string }[]>("GET", url);
    return body.map(({ ID }) => ID);
  };

  const cut = await json<ClusterEvent>("cut", "eu");
  expect(cut.effects.map(({ region, isWritable, lost }) => ({ region, isWritable, lost }))).toEqual([
    { region: "us", isWritable: true, lost: 0 },
    { region: "eu", isWritable: true, lost: 0 },
  ]);
  expect(cut.unreachable).toContainEqual({ from: "us", to: "eu", answer: "No path to region" });
  expect(await register(us, "in-us")).toBe("taken");
  expect(await register(us, "from-us", "?region=eu")).toBe("No path to region");
  expect(await register(eu, "in-eu")).toBe("taken");
  expect((await steppe("status")).code).toBe(3);

  const healed = await json<ClusterEvent>("heal");
  expect(healed.unreachable).toEqual([]);
  expect((await steppe("status")).code).toBe(0);
  expect(await jobs(`${us}/v1/jobs?region=eu`)).toEqual(["in-eu"]);
  expect(await jobs(`${eu}/v1/jobs?region=eu`)).toEqual(["in-eu"]);
  expect(await jobs(`${eu}/v1/jobs?region=us`)).toEqual(["in-us"]);

  const killed = await json<ClusterEvent>("kill", "eu/server-1");
  expect(killed.effects.find(({ region }) => region === "eu")).toMatchObject({
    isWritable: true,
    leader: "eu/server-2",
    lost: 0,
  });
  expect(await steppe("kill", "eu/server-7")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("eu/server-2"),
  });

  expect((await steppe("down")).code).toBe(0);
  expect((await steppe("status")).code).toBe(2);
});
