// Many containers of a real agent: the job that this project started from, and what a killed agent leaves.
import { SEED_JOB } from "@steppe/model/internal";
import { expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { expectToSurviveKill, startDevAgent } from "./dev-agent.ts";
import { allRunning, containers, docker, IMAGE } from "./sleepers.ts";

/** The images of `SEED_JOB`. They have a tag other than `latest`, so that no registry is contacted. */
const SEED_IMAGES = ["hashicorp/binstore:1", "hashicorp/storagelocker:1"];

test("the binstore job runs both its docker tasks once its constraints match this machine", async () => {
  // Cleanups run in reverse order, so the images are removed after their containers.
  onTestFinished(() => void docker("rmi", ...SEED_IMAGES));
  const agent = await startDevAgent();
  onTestFinished(agent.close);
  for (const image of SEED_IMAGES) docker("tag", IMAGE, image);
  const [{ ID }] = (await call("GET", `${agent.http}/v1/nodes`)).body;
  const { Attributes } = (await call("GET", `${agent.http}/v1/node/${ID}`)).body;
  const here = (constraints: Json) =>
    (constraints ?? []).map((it: Json) => ({ ...it, RTarget: Attributes[it.LTarget.slice("${attr.".length, -1)] }));
  const job: Json = { ...structuredClone(SEED_JOB), Constraints: here(SEED_JOB.Constraints) };
  const [group] = job.TaskGroups;
  group.Constraints = here(group.Constraints);
  for (const task of group.Tasks) {
    Object.assign(task, { Constraints: here(task.Constraints), Config: { image: `${task.Config.image}:1` } });
  }
  const url = `${agent.http}/v1/job/${job.ID}`;
  expect((await call("PUT", url, { Job: job })).status).toBe(200);
  const { body } = await watchUntil(`${url}/allocations`, allRunning(group.Count));
  for (const { TaskStates } of body) expect(Object.keys(TaskStates).sort()).toEqual(["binstore", "storagelocker"]);
  expect(containers()).toHaveLength(2 * group.Count);
});

test("50 containers survive kill -9 of their agent, and the restarted agent reattaches them", async () => {
  const agent = await startDevAgent();
  onTestFinished(agent.close);
  await expectToSurviveKill(agent, 50);
});
