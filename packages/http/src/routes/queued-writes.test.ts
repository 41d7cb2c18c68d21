import { MINUTE, SteppeError } from "@steppe/model";
import { QueryMeta, QueuedWrite } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { createWorld } from "../testing/world.ts";

const evaluate = (query: string) => ({
  method: "PUT" as const,
  url: `/v1/job/web/evaluate?region=eu${query}`,
  body: { JobID: "web" },
});
const queued = async () => Promise.reject(new SteppeError("queued", "some-id"));

describe("a queued write", () => {
  test("returns 202 with its location", async () => {
    const { app, calls } = createWorld({ others: ["eu"], answers: { jobs: { evaluate: queued } } });
    const reply = await app.inject(evaluate("&queue=10m"));
    expect([reply.statusCode, reply.json()]).toEqual([202, { QueuedWriteID: "some-id" }]);
    expect(reply.headers.location).toBe("/v1/queued-write/some-id");
    expect(calls[0]?.request).toMatchObject({ Write: { Region: "eu", WaitUntil: 10 * MINUTE } });
  });

  test.each(["", "soon", "0s", "-1m", "25h"])("queue=%s returns 400", async (queue) => {
    const { app, calls } = createWorld({ others: ["eu"] });
    const reply = await app.inject(evaluate(`&queue=${queue}`));
    expect([reply.statusCode, reply.body]).toEqual([400, expect.stringContaining("at most 24h")]);
    expect(calls).toEqual([]);
  });

  test("can be listed, read and deleted, and an unknown ID returns 404", async () => {
    const Writes = [{ ...QueuedWrite.create(), ID: "some-id", Status: "waiting" }];
    const federation = {
      queuedWrites: async ({ ID }: { ID: string }) => ({
        Writes: ID === "none" ? [] : Writes,
        Meta: QueryMeta.create(),
      }),
      removeQueuedWrite: async () => ({ Index: 7 }),
    };
    const { app } = createWorld({ answers: { federation } });
    expect((await app.inject("/v1/queued-writes")).json()).toMatchObject([{ ID: "some-id", Status: "waiting" }]);
    expect((await app.inject("/v1/queued-write/some-id")).json()).toMatchObject({ ID: "some-id" });
    expect((await app.inject("/v1/queued-write/none")).statusCode).toBe(404);
    const removed = await app.inject({ method: "DELETE", url: "/v1/queued-write/some-id" });
    expect([removed.statusCode, removed.headers["x-nomad-index"]]).toEqual([200, "7"]);
  });
});
