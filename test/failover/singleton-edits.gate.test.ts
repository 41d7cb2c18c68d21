// Edits after which a singleton must neither stay down nor run twice, on real servers, node agents and task processes.
import { eventually } from "@steppe/runtime/internal";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import {
  api,
  cleanUp,
  cluster,
  deployStable,
  type Parts,
  request,
  runs,
  singletonJob,
  start,
  untilRanIn,
} from "./singleton-cluster.ts";

let id = "";

const jobOf = (parts?: Parts) => singletonJob(id, parts);

beforeAll(() => start());
afterAll(() => cluster?.close());
afterEach(() => cleanUp(id));

test("after an update that fits no node, the job is degraded, and a successor starts the proved version", async () => {
  id = "misspelt";
  await deployStable(id);
  const Constraints = [{ LTarget: `\${attr.kernel.name}`, Operand: "=", RTarget: "linxu" }];
  await api("us", "PUT", "jobs", { Job: { ...jobOf({ version: "2" }).Job, Constraints } });
  const holder = { Job: { Unplaceable: true, RunningVersions: [0] }, Remedy: expect.stringContaining("fits no node") };
  await eventually(async () =>
    expect(await api("eu", "GET", `job/${id}/regions`)).toMatchObject({
      Status: "degraded",
      Regions: [holder, {}, {}],
    }),
  );

  await cluster.crash("us");
  await untilRanIn("us", "eu");
  expect((await runs()).map(({ version }) => version)).toEqual(["1", "1"]);
});

test("a stop or a purge in one region does not let the job run there without its lease", async () => {
  id = "stopped";
  await deployStable(id);
  const ordinary = jobOf({ meta: { steppe_singleton: "false" } });
  const local = { Job: { ...ordinary.Job, Multiregion: undefined, Meta: {} } };
  for (const query of ["", "?purge=true"]) {
    await api("us", "DELETE", `job/${id}${query}`);
    await untilRanIn("us", "eu");
    for (const body of [ordinary, local])
      expect((await request("us", "PUT", "jobs", body)).text).toContain("stop it with -global first");
  }
});
