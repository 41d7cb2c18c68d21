import { expect, test } from "vitest";
import { TRAITS } from "../../gen/methods.ts";
import { stringify } from "../transport/json.ts";
import { bodyOf, eventLineOf } from "./body.ts";
import type { Route } from "./method.ts";

const read = (route: Route, text: string, query?: object, type = "application/json"): unknown =>
  bodyOf(TRAITS[route], query, { status: 200, headers: { "content-type": type } }, text);

test.each(["0", "1799130567000000000", "1799130567123456789", "-6795364578871345152"])(
  "the time %s is a bigint wherever the schema has one",
  (digits) => {
    const Time = BigInt(digits);
    const json = `{"CreateTime":${digits},"CreateIndex":0,"TaskStates":{"web":{"Events":[{"Time":${digits}}]}}}`;
    const allocation = { CreateTime: Time, CreateIndex: 0, TaskStates: { web: { Events: [{ Time }] } } };
    expect(read("GET /v1/allocations", `[${json}]`)).toMatchObject([allocation]);
    expect(eventLineOf(`{"Events":[{"Payload":{"Allocation":${json}}}]}`)).toMatchObject({
      Events: [{ Payload: { Allocation: allocation } }],
    });
  },
);

test.each(["CreateTime", "SubmitTime", "*", "__proto__", "constructor"])("a user's key %s is like any other", (key) => {
  const job = `{"Meta":{"${key}":"1"},"TaskGroups":[{"Tasks":[{"Config":{"${key}":1,"a":[{"${key}":31536000000000000}]}}]}]}`;
  expect(read("GET /v1/job/{id}", job)).toMatchObject(JSON.parse(job));
  const states = `{"TaskStates":{"${key}":{"Events":[{"Time":0}]}}}`;
  expect(read("GET /v1/allocation/{id}", states)).toMatchObject({ TaskStates: { [key]: { Events: [{ Time: 0n }] } } });
});

test("a long duration is a number, a driver's large integer a bigint, and both are written back to the digit", () => {
  const json = '{"KillTimeout":9223372036854775807,"Config":{"seed":[9007199254740993]},"CSIPluginConfig":null}';
  const job = read("GET /v1/job/{id}", `{"TaskGroups":[{"Tasks":[${json}]}]}`) as { TaskGroups: [{ Tasks: [object] }] };
  const [task] = job.TaskGroups[0].Tasks;
  expect(task).toMatchObject({ KillTimeout: 2 ** 63, Config: { seed: [9007199254740993n] } });
  expect(stringify({ ...task })).toBe(json);
  expect(stringify({ ...task, KillTimeout: 5 })).toBe(json.replace(/\d+/, "5"));
});

test("Prometheus metrics are text, and a login page is an error in either format", () => {
  const [metrics, prometheus] = ["GET /v1/metrics", { format: "prometheus" }] as const;
  expect(read(metrics, "up 1\n", prometheus, "text/plain; version=0.0.4")).toBe("up 1\n");
  expect(read(metrics, "", prometheus, "text/plain")).toBe("");
  expect(() => read(metrics, "<html>", prometheus, "text/html")).toThrow("the response is not plain text: <html>");
  expect(() => read(metrics, "Log in", {}, "text/plain")).toThrow("the response is not JSON: Log in");
});

test("what Nomad omits is empty, as from Steppe, but what a parsed job leaves open stays open", () => {
  const allocation = read("GET /v1/allocation/{id}", '{"ID":"a","TaskStates":{"web":{"FinishedAt":null}}}');
  const TaskStates = { web: { FinishedAt: "0001-01-01T00:00:00Z" } };
  expect(allocation).toMatchObject({ ID: "a", NextAllocation: "", Job: null, CreateTime: 0n, TaskStates });
  expect(read("GET /v1/job/{id}/deployment", "null")).toBeNull();
  const parsed = read("PUT /v1/jobs/parse", '{"Priority":null,"TaskGroups":[{"Count":null}]}');
  expect(parsed).toMatchObject({ Priority: null, TaskGroups: [{ Count: null }] });
});
