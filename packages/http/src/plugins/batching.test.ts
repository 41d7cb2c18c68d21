// How many event-loop turns a large request must yield to let another through depends on how handlers are batched.
import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { Job, JobGetResponse } from "@steppe/proto";
import { expect, onTestFinished, test } from "vitest";
import { createWorld, META, REGISTERED } from "../testing/world.ts";

test.each([
  ["a long body", { Meta: { a: "x".repeat(300_000) } }],
  ["many groups", { TaskGroups: Array.from({ length: 300 }, (_, n) => ({ Name: `g${n}` })) }],
])("a request that arrives while a job with %s is being read is handled first", async (_name, fields) => {
  const get = async () => JobGetResponse.create({ Job: Job.create({ ID: "web" }), Meta: META });
  const { app, calls } = createWorld({ answers: { jobs: { get, register: async () => REGISTERED } } });
  app.addHook("onRequest", async ({ method, raw }) => {
    if (method === "PUT") raw.once("end", () => other.write("GET /v1/job/web HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  });
  const url = await app.listen({ host: "127.0.0.1", port: 0 });
  const other = connect((app.server.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(async () => {
    other.destroy();
    await app.close();
  });
  await Promise.all([once(other, "connect"), once(app.server, "connection")]);

  const body = JSON.stringify({ Job: { ID: "large", ...fields } });
  await Promise.all([fetch(`${url}/v1/jobs`, { method: "PUT", body }).then((it) => it.text()), once(other, "data")]);

  expect(calls.map(({ method }) => method)).toEqual(["jobs.get", "jobs.register"]);
});
