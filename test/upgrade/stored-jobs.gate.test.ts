// dd68c69a runs jobs that this version would not start. Catches: an upgrade that stops their tasks, or leaves new nodes
// without them, and old rules that outlive the upgrade.
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { bundledRelease } from "./releases.ts";
import { Site } from "./site.ts";
import { api, saveSnapshot, untilRunning } from "./written.ts";

const SERVER = { server: { enabled: true } };
const SLEEP = { driver: "raw_exec", config: { command: "/bin/sleep", args: ["600"] } };
const FIXED_PORT = { Networks: [{ ReservedPorts: [{ Label: "fixed", Value: 9132 }] }] };
const SYSTEM = { ...SLEEP, type: "system", group: { Update: { MinHealthyTime: 1e8 } } };

const STORED = [
  mockTaskJob("zero", { ...SYSTEM, count: 0 }),
  mockTaskJob("scaled", SYSTEM),
  mockTaskJob("sysbatch", { ...SLEEP, type: "sysbatch", count: 0 }),
  mockTaskJob("submitted-stopped", { ...SLEEP, job: { Stop: true } }),
  mockTaskJob("port", { ...SLEEP, group: FIXED_PORT }),
];

test("jobs that run under dd68c69a keep their tasks, and only later writes follow the new rules", async () => {
  const [old, current] = [bundledRelease("dd68c69a"), await steppeCommand()];
  await using site = new Site();
  const node = () => ({ client: { enabled: true, servers: [site.rpc("server")] } });
  const ask = (path: string, put?: unknown) => api(site.http("server"), path, put);
  /** Writes, and waits until the scheduler has decided. */
  async function decide(path: string, body: object): Promise<void> {
    const { EvalID } = await ask(path, body);
    await eventually(path, async () => expect((await ask(`evaluation/${EvalID}`)).Status).toBe("complete"));
  }
  /** Retries, since an active deployment blocks scaling. */
  const scaleToZero = (id: string) =>
    eventually(`${id} is scaled`, () => decide(`job/${id}/scale`, { Target: { Group: "group" }, Count: 0 }));
  /** The job's allocations that have not ended. */
  async function tasksOf(id: string): Promise<Json[]> {
    const all: Json[] = await ask(`job/${id}/allocations`);
    return all
      .filter((it) => it.ClientStatus !== "complete")
      .map(({ ID, NodeName, DesiredStatus, ClientStatus, TaskStates }) => {
        const { StartedAt, Restarts } = TaskStates?.task ?? {};
        return { ID, NodeName, DesiredStatus, ClientStatus, StartedAt, Restarts };
      });
  }
  const onFirstNode = async () =>
    (await Promise.all(STORED.map(({ ID }) => tasksOf(ID)))).flat().filter((it) => it.NodeName === "first");
  async function evaluateAll(): Promise<void> {
    for (const { ID } of STORED) await decide(`job/${ID}/evaluate`, { JobID: ID });
  }

  await site.start("server", old, SERVER);
  await site.start("first", old, node());
  for (const Job of STORED) await eventually(`${Job.ID} is accepted`, () => ask("jobs", { Job }));
  for (const { ID } of STORED) await untilRunning(site.http("server"), ID);
  // The new version reads the registrations from a snapshot, and replays the scaling.
  await saveSnapshot(site.http("server"));
  await scaleToZero("scaled");
  const before = await onFirstNode();
  expect(before).toMatchObject(STORED.map(() => ({ DesiredStatus: "run", ClientStatus: "running" })));

  await site.stop("first");
  await site.start("server", current, SERVER);
  await evaluateAll();
  expect(await onFirstNode()).toEqual(before);
  await decide("jobs", { Job: mockTaskJob("same-port", { group: FIXED_PORT }) });
  expect(await tasksOf("same-port")).toEqual([]);

  await Promise.all(["first", "second"].map((name) => site.start(name, current, node())));
  for (const id of ["zero", "scaled"]) {
    await eventually(`${id} runs on the new node`, async () =>
      expect(await tasksOf(id)).toContainEqual(
        expect.objectContaining({ NodeName: "second", ClientStatus: "running" }),
      ),
    );
  }
  await evaluateAll();
  expect(await onFirstNode()).toEqual(before);

  await decide("jobs", { Job: mockTaskJob("new-zero", { type: "system", count: 0 }) });
  await decide("jobs", { Job: mockTaskJob("new-stopped", { job: { Stop: true } }) });
  for (const id of ["new-zero", "new-stopped"]) expect(await ask(`job/${id}/allocations`), id).toEqual([]);
  for (const id of ["zero", "scaled"]) {
    await scaleToZero(id);
    await eventually(`${id} has stopped`, async () => expect(await tasksOf(id)).toEqual([]));
  }
});
