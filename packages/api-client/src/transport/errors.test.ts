import { expect, test } from "vitest";
import { Client } from "../public.ts";
import { fakeAgent, refuse } from "../testing/fake-agent.ts";

test.each<[number, string, string | undefined, object]>([
  [500, "no", "refused", { code: "refused", message: "no" }],
  [400, "bad job\n", undefined, { code: "invalid", message: "bad job" }],
  [403, "Permission denied", undefined, { code: "permission-denied" }],
  [404, "", undefined, { code: "not-found", message: "the agent answered with status 404" }],
  [409, '{"CreateTime":9007199254740993}', undefined, { code: "conflict", body: { CreateTime: 9007199254740993n } }],
  [202, '{"QueuedWriteID":"a"}', undefined, { code: "queued", body: { QueuedWriteID: "a" } }],
  [500, "rpc error: No cluster leader", undefined, { code: "no-leader" }],
  [500, 'job "No cluster leader" is invalid', undefined, { code: "server-error", body: undefined }],
  [200, "<html>", undefined, { code: "server-error", message: "the response is not JSON: <html>" }],
])("the error of status %i with %j", async (status, text, code, expected) => {
  const { address } = await fakeAgent("", refuse(status, text, code));
  const call = new Client({ address, env: {}, retryForMs: 0 }).jobs.dispatch("a");
  await expect(call).rejects.toMatchObject({ status, ...expected });
});
