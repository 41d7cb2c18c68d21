import { type Call, SteppeError } from "@steppe/model";
import { JobGetRequest, JobGetResponse } from "@steppe/proto";
import { createStepClock } from "@steppe/runtime/internal";
import { afterEach, expect, test } from "vitest";
import { createServerClient } from "./server-client.ts";
import { Cleanup, call, connect, deferred, serve, services } from "./testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

test("a node agent's blocking query gets its wait on top of its timeout, at both ends", async () => {
  const clock = createStepClock();
  const [entered, held] = [deferred<number>(), deferred()];
  const get = async (_: JobGetRequest, { timeoutMs }: Call) => {
    entered.resolve(timeoutMs);
    await held.promise;
    return JobGetResponse.create({ Meta: { Index: 8 } });
  };
  const { port } = await serve(cleanup, { region: services({ "jobs.get": get }) });
  const client = createServerClient(() => [`127.0.0.1:${port}`], "eu", connect(cleanup, clock));
  const request = JobGetRequest.create({ JobID: "web", Query: { MinQueryIndex: 7, MaxQueryTime: 60e9 } });
  const response = client.jobs.get(request, call({ timeoutMs: 5_000 }));

  expect(await entered.promise).toBe(5_000);
  await clock.advance(59_000);
  held.resolve();
  expect(await response).toMatchObject({ Meta: { Index: 8 } });
});

test("a node agent's read skips a server without quorum, and fails with no-quorum if all lack it", async () => {
  const serving = async (get: () => Promise<object>) =>
    `127.0.0.1:${(await serve(cleanup, { region: services({ "jobs.get": get }) })).port}`;
  const cutOff = await serving(() => Promise.reject(new SteppeError("no-quorum", "cut off")));
  const well = await serving(async () => JobGetResponse.create({ Meta: { Index: 8 } }));
  const read = (...addresses: string[]) =>
    createServerClient(() => addresses, "eu", connect(cleanup)).jobs.get(JobGetRequest.create(), call());

  expect(await read(cutOff, well)).toMatchObject({ Meta: { Index: 8 } });
  await expect(read(cutOff)).rejects.toMatchObject({ code: "no-quorum" });
});

test("a node agent's blocking query waits on the next server only for the rest of its time", async () => {
  const clock = createStepClock();
  const [entered, fails] = [deferred(), deferred<object>()];
  const hold = () => {
    entered.resolve();
    return fails.promise;
  };
  const echoWait = async ({ Query }: JobGetRequest) =>
    JobGetResponse.create({ Meta: { Index: Query?.MaxQueryTime ?? 0 } });
  const servers = await Promise.all(
    [hold, echoWait].map((get) => serve(cleanup, { region: services({ "jobs.get": get }) })),
  );
  const client = createServerClient(
    () => servers.map(({ port }) => `127.0.0.1:${port}`),
    "eu",
    connect(cleanup),
    clock,
  );
  const response = client.jobs.get(JobGetRequest.create({ Query: { MinQueryIndex: 7, MaxQueryTime: 60e9 } }), call());
  await entered.promise;
  await clock.advance(45_000);
  fails.reject(new SteppeError("no-quorum", "restarting"));

  expect(await response).toMatchObject({ Meta: { Index: 15e9 } });
});
