// On a virtual clock, with an agent whose delays each test sets.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ApiClient } from "../calls/api-client.ts";
import { Failover } from "./failover.ts";
import { bytesOf } from "./http.ts";
import { Pool } from "./pool.ts";
import { sleep } from "./sleep.ts";
import type { HttpRequest } from "./transport.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const FOR_EVER_MS = 2 ** 30;

type Answer = { readonly afterMs: number; readonly status?: number; readonly index?: number };

function clientOf(answer: (request: HttpRequest) => Answer, maxStreams = 4) {
  const agent = { urls: [] as string[], open: 0, mostOpen: 0 };
  async function send(request: HttpRequest) {
    const isProbe = request.url.startsWith("/v1/status/leader");
    const { afterMs, status = 200, index = 1 }: Answer = isProbe ? { afterMs: 0 } : answer(request);
    if (!isProbe) agent.urls.push(request.url);
    agent.mostOpen = Math.max(agent.mostOpen, ++agent.open);
    await sleep(afterMs, request.signal).finally(() => agent.open--);
    return { status, headers: { "x-nomad-index": `${index}` }, body: bytesOf([Buffer.from('"ok"')]) };
  }
  const transport = new Failover([new Pool({ address: "agent", send }, maxStreams)], true).send;
  return { agent, api: new ApiClient({ transport }) };
}

/** The results, or the errors' messages, after this time. Undefined for a call that still waits. */
async function after(ms: number, calls: readonly Promise<unknown>[]): Promise<unknown[]> {
  const results: unknown[] = calls.map(() => undefined);
  for (const [n, call] of calls.entries()) call.catch(({ message }) => message).then((it) => (results[n] = it));
  await vi.advanceTimersByTimeAsync(ms);
  return results;
}

const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);

test("calls share 32 connections, and their time in the queue is not the agent's silence", async () => {
  const { agent, api } = clientOf(() => ({ afterMs: 20_000 }));
  expect(
    await after(
      100_000,
      times(150, () => api.jobs.list()),
    ),
  ).toEqual(times(150, () => "ok"));
  expect(agent.mostOpen).toBe(32);
});

test("the queue of an agent that hangs fails with the calls that were sent", async () => {
  const { api } = clientOf(() => ({ afterMs: FOR_EVER_MS }));
  const calls = times(150, () => api.jobs.list());
  expect(await after(61_000, calls)).toEqual(times(150, () => expect.stringContaining("no response in 30 s")));
});

test("open streams delay no call; a further one waits for a place, or says what to do", async () => {
  const { api } = clientOf(() => ({ afterMs: 0 }), 2);
  const controller = new AbortController();
  const open = (signal?: AbortSignal) => api.stream("GET /v1/event/stream", { signal });
  await after(1, [open(), open(controller.signal)]);
  const [call, refused] = await after(31_000, [api.jobs.list(), open()]);
  expect([call, refused]).toEqual([
    "ok",
    expect.stringContaining("2 streams are open; close some, or raise maxStreams"),
  ]);

  const waiting = open().then(() => "open");
  controller.abort();
  expect(await after(10, [waiting])).toEqual(["open"]);
});

test("blocking queries beyond their share poll, and return only with a change or at the end of their wait", async () => {
  let index = 5;
  const { agent, api } = clientOf(({ url }) => ({ afterMs: url.endsWith("wait=1ms") ? 0 : FOR_EVER_MS, index }));
  const block = (wait: string) => api.jobs.list({ query: { wait, index: 5 } });
  const calls = [
    block("1m"),
    block("1m"),
    block("1m"),
    block("2.5s"),
    api.stream("GET /v1/event/stream").then(() => ""),
  ];
  expect(await after(2_400, calls)).toEqual(times(5, () => undefined));
  expect(agent.open).toBe(3);
  expect((await after(2_000, calls)).slice(2, 4)).toEqual([undefined, "ok"]);
  index = 6;
  expect((await after(1_100, calls))[2]).toBe("ok");
});

test("a blocking query that a proxy cuts goes on for the rest of its wait, and a write does not", async () => {
  const { agent, api } = clientOf(({ url }) => ({ afterMs: 15_000, status: url.includes("wait=10000ms") ? 200 : 504 }));
  const calls = [api.jobs.list({ query: { index: 5, wait: "40s" } }), api.jobs.dispatch("a")];
  expect(await after(50_000, calls)).toEqual(["ok", expect.stringContaining("the write may have been applied")]);
  const waits = ["40s", "25000ms", "10000ms"].map((it) => `/v1/jobs?index=5&wait=${it}`);
  expect(agent.urls.sort()).toEqual([...waits, "/v1/job/a/dispatch"].sort());
});

test("a blocking query fails if the proxy's agent stays silent beyond the wait", async () => {
  const { api } = clientOf(() => ({ afterMs: 15_000, status: 504 }));
  const call = api.jobs.list({ query: { index: 5, wait: "20s" } }).catch(({ status }) => status);
  expect(await after(31_000, [call])).toEqual([504]);
});
