import { getEventListeners } from "node:events";
import { afterEach, describe, expect, test, vi } from "vitest";
import { Client, type ClientOptions } from "../public.ts";
import { type Answer, breakOff, drop, type FakeAgent, fakeAgent, ok, refuse, silence } from "../testing/fake-agent.ts";

const NOMAD = "";
/** A call that waits this long fails its test. */
const FOR_EVER = Number.POSITIVE_INFINITY;

const clientOf = (agents: FakeAgent[], options?: ClientOptions) =>
  new Client({ address: agents.map(({ address }) => address), env: {}, retryForMs: FOR_EVER, ...options });
const counts = (agents: FakeAgent[]) => agents.map(({ requests }) => requests.length);
const keysOf = (agents: FakeAgent[]) =>
  agents.flatMap(({ requests }) => requests.map(({ headers }) => headers["idempotency-key"]));

const realNow = performance.now.bind(performance);
let skippedMs = 0;

/** Moves the clock on before it answers. */
function after(ms: number, answer: Answer): Answer {
  return (...exchange) => {
    skippedMs += ms;
    vi.spyOn(performance, "now").mockImplementation(() => realNow() + skippedMs);
    answer(...exchange);
  };
}
afterEach(() => {
  vi.useRealTimers().restoreAllMocks();
  skippedMs = 0;
});

const UNKNOWN = Object.entries({
  "a dropped connection": drop,
  "a body that breaks off": breakOff,
  "a proxy's 502": refuse(502, "Bad Gateway"),
  "a broken request between servers": refuse(500, "rpc error: EOF"),
  "a reset between servers": refuse(
    500,
    "rpc error: read tcp 10.0.0.1:1->10.0.0.2:4647: read: connection reset by peer",
  ),
  "an unknown outcome": refuse(500, "the log did not answer", "outcome-unknown"),
});

describe("a request without effect is sent again", () => {
  test.each(UNKNOWN)("a read, after %s, and the next read starts at the agent that answered", async (_, answer) => {
    const agents = [await fakeAgent(NOMAD, answer), await fakeAgent(NOMAD, ok)];
    const client = clientOf(agents);
    expect([await client.jobs.list(), await client.jobs.list()]).toEqual(["ok", "ok"]);
    expect(counts(agents)).toEqual([1, 2]);
  });

  test.each<[string, Answer]>([
    ["before the headers", silence],
    ["within the body", (response) => response.write("[")],
  ])("a read, if an agent falls silent %s", async (_, answer) => {
    const agents = [await fakeAgent("us", answer), await fakeAgent("us", ok)];
    expect(await clientOf(agents, { timeoutMs: 200 }).jobs.list()).toBe("ok");
  });

  test("a write that was not sent or was declined, even to Nomad", async () => {
    const declining = [refuse(500, "No cluster leader"), refuse(429, "too many connections"), ok];
    const agents = [await fakeAgent(NOMAD, ok), await fakeAgent(NOMAD, ...declining)];
    await agents[0]?.close();
    expect(await clientOf(agents).jobs.dispatch("a")).toBe("ok");
    expect(counts(agents)).toEqual([0, 3]);
  });

  test.each([
    "Not ready to serve consistent reads",
    "rpc error: rpc error: failed to get conn: dial tcp 10.0.0.1:4647: i/o timeout",
  ])("a write to which Nomad says %j", async (text) => {
    const agent = await fakeAgent(NOMAD, refuse(500, text), ok);
    expect(await clientOf([agent]).jobs.dispatch("a")).toBe("ok");
  });

  test.each([
    'rpc error: job "leader-election" not found',
    "rpc error: 1 error occurred:\n\t* Task group connection-pool: EOF",
  ])("but not a write that Nomad refuses with %j", async (message) => {
    const agent = await fakeAgent(NOMAD, refuse(500, message), ok);
    await expect(clientOf([agent]).jobs.dispatch("a")).rejects.toMatchObject({ code: "server-error", message });
  });

  test("a read on which the only agent hangs up, as it does over its limit of connections", async () => {
    expect(await clientOf([await fakeAgent(NOMAD, drop, ok)]).jobs.list()).toBe("ok");
    const never = await fakeAgent(NOMAD, after(3_000, drop));
    await expect(clientOf([never]).jobs.list()).rejects.toMatchObject({ code: "unavailable" });
    expect(counts([never])).toEqual([3]);
  });

  test("a call's own `retryForMs` precedes the client's", async () => {
    const agent = await fakeAgent("us", refuse(503, "", "no-quorum"), ok);
    await expect(clientOf([agent]).jobs.list({ retryForMs: 0 })).rejects.toMatchObject({ code: "no-quorum" });
  });

  test.each([refuse(404, "job not found"), refuse(500, "rpc error: 1 error occurred"), refuse(429, "{}")])(
    "but not after a final answer (%#)",
    async (answer) => {
      const agents = [await fakeAgent(NOMAD, answer), await fakeAgent(NOMAD, ok)];
      await expect(clientOf(agents).jobs.list()).rejects.toMatchObject({ name: "ApiError" });
      expect(counts(agents)).toEqual([1, 0]);
    },
  );

  test("but a wrong address or region fails at once", async () => {
    const [closed, open] = [await fakeAgent("us"), await fakeAgent(NOMAD, refuse(500, "No path to region"))];
    await closed.close();
    const error = { code: "unavailable", status: 0, message: expect.stringContaining(closed.address) };
    await expect(clientOf([closed]).jobs.dispatch("a")).rejects.toMatchObject(error);
    await expect(clientOf([open]).jobs.list()).rejects.toMatchObject({ code: "no-path-to-region" });
  });

  test("until `retryForMs` is over, and then the agent's own error is reported", async () => {
    const agents = [await fakeAgent("us", drop), await fakeAgent("us", after(20_000, refuse(503, "", "no-quorum")))];
    await expect(clientOf(agents, { retryForMs: 30_000 }).jobs.list()).rejects.toMatchObject({ code: "no-quorum" });
    expect(counts(agents)).toEqual([2, 2]);
  });

  test("a blocking query, whose time at a working agent does not count towards `retryForMs`", async () => {
    const agent = await fakeAgent("us", ok, drop, after(50_000, drop), ok);
    const client = clientOf([agent], { retryForMs: 30_000 });
    await client.jobs.list();
    expect(await client.jobs.list({ query: { index: 5, wait: "1m" } })).toBe("ok");
  });
});

describe("a write of unknown outcome", () => {
  test.each(UNKNOWN)("is repeated to Steppe with the same key, after %s", async (_, answer) => {
    const agents = [await fakeAgent("us", answer, ok), await fakeAgent("us", answer)];
    const client = clientOf(agents);
    await client.jobs.dispatch("a");
    await client.jobs.dispatch("a");
    const [first, third, next, second] = keysOf(agents);
    expect([second, third]).toEqual([first, first]);
    expect(next).not.toBe(first);
  });

  test.each(UNKNOWN)("is not repeated after Nomad, after %s", async (_, answer) => {
    const agents = [await fakeAgent(NOMAD, answer), await fakeAgent("us", ok)];
    const error = { code: "outcome-unknown", idempotencyKey: undefined };
    await expect(clientOf(agents).jobs.dispatch("a")).rejects.toMatchObject(error);
    expect(counts(agents)).toEqual([1, 0]);
  });

  test("is not repeated to Nomad", async () => {
    const agents = [await fakeAgent("us", drop, ok), await fakeAgent(NOMAD, ok)];
    await clientOf(agents).jobs.dispatch("a");
    expect(counts(agents)).toEqual([2, 0]);
  });

  test("is not repeated to a Nomad that has taken Steppe's address", async () => {
    const agent: FakeAgent = await fakeAgent("us", (response) => {
      agent.region = NOMAD;
      response.destroy();
    });
    const call = clientOf([agent], { retryForMs: 200 }).jobs.dispatch("a");
    await expect(call).rejects.toMatchObject({ code: "outcome-unknown" });
    expect(counts([agent])).toEqual([1]);
  });

  test("is not repeated if Steppe does not deduplicate its route", async () => {
    const agents = [await fakeAgent("us", drop), await fakeAgent("us", ok)];
    await expect(clientOf(agents).allocations.restart("a")).rejects.toMatchObject({ code: "outcome-unknown" });
    expect(counts(agents)).toEqual([1, 0]);
  });

  test("is not repeated once the region may have forgotten its key, which the error has", async () => {
    const agents = [await fakeAgent("us", after(6 * 60_000, drop)), await fakeAgent("us", ok)];
    const call = clientOf(agents).jobs.dispatch("a", {}, { idempotencyKey: "mine" });
    await expect(call).rejects.toMatchObject({ code: "outcome-unknown", idempotencyKey: "mine" });
    expect(keysOf(agents)).toEqual(["mine"]);
  });

  test("keeps a key that is given as a header, in any case", async () => {
    const agent = await fakeAgent("us", drop, ok);
    await clientOf([agent]).jobs.dispatch("a", {}, { headers: { "idempotency-key": "mine" } });
    expect(keysOf([agent])).toEqual(["mine", "mine"]);
  });

  test.each([refuse(403, "", "permission-denied"), refuse(503, "", "no-quorum")])(
    "stays unknown if the repeat is refused (%#)",
    async (answer) => {
      const agents = [await fakeAgent("us", drop), await fakeAgent("us", answer)];
      const call = clientOf(agents, { retryForMs: 0 }).jobs.dispatch("a");
      await expect(call).rejects.toMatchObject({ code: "outcome-unknown" });
    },
  );
});

test("only a request that names its region goes to an agent of another region", async () => {
  const agents = [await fakeAgent("us", drop), await fakeAgent("eu", ok)];
  const client = clientOf(agents, { retryForMs: 0 });
  await expect(client.jobs.list()).rejects.toThrow('the agent is in region "eu", not "us"');
  expect(await client.jobs.list({ region: "us" })).toBe("ok");
  await expect(client.jobs.list()).rejects.toMatchObject({ code: "unavailable" });
  expect(agents[1]?.requests).toMatchObject([{ url: "/v1/jobs?region=us" }]);
});

test("an upload may take longer than `timeoutMs`, as long as it goes on", async () => {
  const agent = await fakeAgent("us", ok);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  async function* snapshot() {
    for (const part of "abc") {
      vi.advanceTimersByTime(20_000);
      yield Buffer.from(part);
    }
  }
  await clientOf([agent]).operator.restoreSnapshot(snapshot());
  expect(agent.requests).toMatchObject([{ body: "abc" }]);
});

describe("a signal", () => {
  test.each<[string, (abort: () => void) => Answer]>([
    ["before the headers", (abort) => abort],
    ["within the body", (abort) => (response) => response.write("[", abort)],
  ])("ends a write %s, with its reason and without a repeat", async (_, answer) => {
    const controller = new AbortController();
    const agent = await fakeAgent(
      "us",
      answer(() => controller.abort("enough")),
    );
    await expect(clientOf([agent], { signal: controller.signal }).jobs.dispatch("a")).rejects.toBe("enough");
    expect(counts([agent])).toEqual([1]);
  });

  test.each([
    ["a call moves later calls to the next agent, since this one may hang", {}, [1, 1]],
    ["a blocking query leaves later calls where they are", { index: 5 }, [2, 0]],
  ])("that ends %s", async (_, query, expected) => {
    const controller = new AbortController();
    const agents = [await fakeAgent("us", () => controller.abort("late"), ok), await fakeAgent("us", ok)];
    const client = clientOf(agents);
    await expect(client.jobs.list({ query, signal: controller.signal })).rejects.toBe("late");
    await client.jobs.dispatch("a");
    expect(counts(agents)).toEqual(expected);
  });

  test("ends a pause", async () => {
    const controller = new AbortController();
    const agent = await fakeAgent("us", refuse(503, "", "no-quorum"));
    // The pause never ends by itself. Its length is drawn just before it begins.
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    using _ = vi.spyOn(Math, "random").mockImplementation(() => {
      queueMicrotask(() => controller.abort("enough"));
      return 0;
    });
    await expect(clientOf([agent]).jobs.list({ signal: controller.signal })).rejects.toBe("enough");
    expect([counts([agent]), vi.getTimerCount()]).toEqual([[1], 0]);
  });

  test("keeps no listener after calls, failures, pauses and streams", async () => {
    const { signal } = new AbortController();
    const endless: Answer = (response) => response.write(JSON.stringify({ File: "a.0", Data: btoa("line\n") }));
    const agent = await fakeAgent("us", drop, breakOff, ok, refuse(404, ""), endless);
    const client = clientOf([agent], { signal });
    await client.jobs.dispatch("a");
    await expect(client.jobs.get("a")).rejects.toMatchObject({ code: "not-found" });
    for await (const _ of client.logs("a", "task")) break;
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });
});
