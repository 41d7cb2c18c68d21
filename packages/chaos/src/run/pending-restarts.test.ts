import { expect, onTestFinished, test, vi } from "vitest";
import { PendingRestarts } from "./pending-restarts.ts";
import { FakeCluster, serve } from "./testing/fake-cluster.ts";

const SPEC = { ID: "db" };
const event = (Type: string, agoMs: number, RestartReason = "") => ({
  Type,
  RestartReason,
  Time: (Date.now() - agoMs) * 1e6,
});

/** A region with one running allocation. `pending` is its agent's response, or undefined for an error. */
async function regionWith(state: object, Templates: object[] = [], pending?: object) {
  const allocation = { ID: "a", Name: "db.g[0]", TaskGroup: "g", DesiredStatus: "run", ClientStatus: "running" };
  const bodies: Record<string, unknown> = {
    db: { Type: "service", TaskGroups: [{ Name: "g", Tasks: [{ Name: "t", Templates }] }] },
    allocations: [{ ...allocation, TaskStates: { t: { State: "running", Restarts: 0, ...state } } }],
    services: [],
    evaluations: [],
    pending,
  };
  const port = await serve(({ url = "" }, response) => {
    const body = bodies[/(\w+)(\?|$)/.exec(url)?.[1] ?? ""];
    if (body === undefined) response.writeHead(404).end("resource not found");
    else response.setHeader("content-type", "application/json").end(JSON.stringify(body));
  });
  const cluster = new FakeCluster();
  const http = `http://127.0.0.1:${port}`;
  cluster.parts = [
    { id: "eu/server-1", region: "eu", role: "server", state: "running", http, directHttp: http, rpc: "" },
  ];
  const restarts = new PendingRestarts(cluster);
  return async () => (await restarts.findProblem(SPEC, "eu"))?.severity;
}

function stopTime(): void {
  vi.useFakeTimers({ toFake: ["performance", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
}

test("a task that waits to restart after a failure is not up, however long that takes", async () => {
  stopTime();
  const severity = await regionWith({ State: "pending", Restarts: 1, Events: [event("Restarting", 0)] });
  expect(await severity()).toBe("pending");
  vi.advanceTimersByTime(60_000);
  expect(await severity()).toBe("pending");
});

test("a task that failed soon after its start is up once it has run longer than last time", async () => {
  stopTime();
  const Events = [event("Started", 3_000), event("Restarting", 1_000), event("Started", 0)];
  const severity = await regionWith({ Restarts: 1, Events });
  vi.advanceTimersByTime(2_000);
  expect(await severity()).toBe("pending");
  vi.advanceTimersByTime(1_500);
  expect(await severity()).toBeUndefined();
});

test.each([
  ["is about to restart", {}],
  ["is restarting", { State: "pending", Restarts: 1, Events: [event("Restarting", 0, "Restart was requested")] }],
])("a task that %s for a template is waited for, but not for ever", async (_, state) => {
  stopTime();
  const severity = await regionWith(state, [{ ChangeMode: "restart" }], { Tasks: { t: "soon" } });
  expect(await severity()).toBe("pending");
  vi.advanceTimersByTime(60_000);
  expect(await severity()).toBe("minor");
});

test("a noop template is not waited for, but an agent that cannot tell is", async () => {
  expect(await (await regionWith({}, [{ ChangeMode: "noop" }], { Tasks: { t: "not asked" } }))()).toBeUndefined();
  expect(await (await regionWith({}, [{ ChangeMode: "restart" }]))()).toBe("pending");
});
