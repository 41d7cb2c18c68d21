import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { toJson } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";

let region: HttpRegion;

beforeEach(async () => {
  region = await openHttpRegion();
});

afterEach(() => region.close());

const job = (count: number) => {
  const made = mockJob({ ID: "web" });
  for (const group of made.TaskGroups) group.Count = count;
  return { Job: JSON.parse(toJson("Job", made)) as object };
};
const send = (key: string, body: object, query = "", method: "PUT" | "POST" = "PUT") =>
  region.call(method, `/v1/jobs${query}`, body, { "idempotency-key": key });

const REUSED = "Idempotency-Key was used before for a different request; use a unique key for each request";

describe("Idempotency-Key", () => {
  test("a retry, even as POST or with a region, returns the first response and has no effect", async () => {
    const first = await send("k", job(1));
    expect(first.status).toBe(200);
    expect((await send("k", job(1))).json).toEqual(first.json);
    expect((await send("k", job(1), "?region=global", "POST")).json).toEqual(first.json);
    expect((await region.call("GET", "/v1/evaluations")).json).toHaveLength(1);
  });

  test("reuse with another body, path, parameter or method gets 422 and has no effect", async () => {
    await send("k", job(1));
    const headers = { "idempotency-key": "k" };
    const others = [
      send("k", job(2)),
      send("k", job(1), "?namespace=default"),
      region.call("PUT", "/v1/job/web", job(1), headers),
      region.call("PUT", "/v1/job/web/evaluate", undefined, headers),
      region.call("DELETE", "/v1/job/web", undefined, headers),
    ];
    for (const answer of await Promise.all(others)) expect([answer.status, answer.text]).toEqual([422, REUSED]);
    const { json } = await region.call("GET", "/v1/job/web");
    expect(json).toMatchObject({ Version: 0, Stop: false });
  });

  test("only one of two different concurrent requests with the same key succeeds", async () => {
    const answers = await Promise.all([send("k", job(1)), send("k", job(2))]);
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 422]);
  });

  test("a retry of a rejected request gets the same rejection", async () => {
    const wrong = { ...job(1), EnforceIndex: true, JobModifyIndex: 7 };
    const first = await send("k", wrong);
    expect(first.text).toBe("Enforcing job modify index 7: job does not exist");
    await send("other", job(1));
    expect((await send("k", wrong)).text).toBe(first.text);
  });
});
