// Timeouts follow the round trip. The sockets are real, and the link's delays pass in virtual time.
import { createConnection, type Socket } from "node:net";
import { type JobGetRequest, JobGetResponse } from "@steppe/proto";
import { createStepClock } from "@steppe/runtime/internal";
import { afterEach, expect, test } from "vitest";
import { Cleanup, call, caller, listenTcp, serve, services } from "./testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

const STEP_MS = 100;

/** Region eu behind a link that takes `delayMs` each way. */
async function regionBehind(delayMs: number) {
  const time = createStepClock();
  const get = ({ JobID }: JobGetRequest) =>
    JobID === "hung" ? new Promise<object>(() => {}) : Promise.resolve(JobGetResponse.create());
  const server = await serve(cleanup, { region: services({ "jobs.get": get }) });
  /** Nothing arrives before `stalledUntilMs`, as while TCP waits to send a lost packet again. */
  const link = { delayMs, stalledUntilMs: 0, connections: 0 };
  const directions: { dueMs: number; bytes: Buffer; to: Socket }[][] = [];
  const port = await listenTcp(cleanup, (near) => {
    const far = createConnection({ host: "127.0.0.1", port: server.port, noDelay: true }).on("error", () => {});
    cleanup.add(() => void far.destroy());
    link.connections += 1;
    // TCP's handshake, and then the first bytes on their way to the server.
    const openMs = time.monotonicMs() + 3 * link.delayMs;
    const carry = (from: Socket, to: Socket) => {
      const queue: (typeof directions)[number] = [];
      directions.push(queue);
      from.on("data", (bytes: Buffer) => {
        queue.push({ dueMs: Math.max(time.monotonicMs(), to === near ? openMs : 0) + link.delayMs, bytes, to });
        deliver();
      });
    };
    carry(near.setNoDelay(), far);
    carry(far, near);
  });
  function deliver(): void {
    if (time.monotonicMs() < link.stalledUntilMs) return;
    for (const queue of directions) {
      for (let next = queue[0]; next !== undefined && next.dueMs <= time.monotonicMs(); next = queue[0]) {
        queue.shift();
        if (next.to.writable) next.to.write(next.bytes);
      }
    }
  }
  async function pass(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
      deliver();
      await time.advance(STEP_MS);
    }
  }
  const { forward, directory } = caller(cleanup, [port], { time });
  /** Time passes until the request ends. */
  async function request(JobID = "web", timeoutMs = 2_000) {
    directory.heard("eu-1.eu", time.monotonicMs());
    const sentMs = time.monotonicMs();
    let outcome: unknown;
    forward("eu")
      .jobs.get({ JobID, Query: undefined }, call({ timeoutMs }))
      .then(
        () => "ok",
        (error: unknown) => error,
      )
      .then((it) => {
        outcome = it;
      });
    while (outcome === undefined) await pass(STEP_MS);
    return { outcome, tookMs: time.monotonicMs() - sentMs };
  }
  return {
    link,
    pass,
    request,
    stall(ms: number) {
      link.stalledUntilMs = time.monotonicMs() + ms;
    },
    isAlive: () => directory.regions(time.monotonicMs()).includes("eu"),
  };
}

/** A good link with an open connection, which then takes `delayMs` each way for long enough to be measured. */
async function turnedTo(delayMs: number) {
  const eu = await regionBehind(0);
  expect(await eu.request()).toMatchObject({ outcome: "ok" });
  eu.link.delayMs = delayMs;
  await eu.pass(3_000);
  return eu;
}

test.each([400, 800, 1_500])("a link of %i ms from its first packet is used once it is measured", async (delayMs) => {
  const eu = await regionBehind(delayMs);

  const first = await eu.request();
  await eu.pass(4 * delayMs);

  expect(first.outcome).toMatchObject({ code: "no-path-to-region", cause: { kind: "connect-timeout" } });
  expect(first.tookMs).toBeLessThanOrEqual(2_000);
  expect(await eu.request()).toMatchObject({ outcome: "ok" });
  expect(eu.link.connections).toBe(1);
});

test("a link that has turned poor keeps its call, its connection and its server through a stall of 6 s", async () => {
  const eu = await turnedTo(400);
  eu.stall(6_000);

  expect(await eu.request()).toMatchObject({ outcome: "ok" });
  expect([eu.link.connections, eu.isAlive()]).toEqual([1, true]);
});

test("a call that a server never finishes times out on a poor link too, and the error gives the real limit", async () => {
  const eu = await turnedTo(200);

  const { outcome, tookMs } = await eu.request("hung");

  const { code, message } = outcome as { code: string; message: string };
  expect(code).toBe("timeout");
  expect(tookMs).toBeGreaterThanOrEqual(5_000);
  expect(tookMs).toBeLessThan(9_000);
  expect(Math.abs(Number(/within (\d+) ms/.exec(message)?.[1]) - tookMs)).toBeLessThanOrEqual(2 * STEP_MS);
});

test("a dead region behind a poor link fails a request within 15 s, and later ones within 2 s", async () => {
  const eu = await turnedTo(800);
  eu.stall(Number.POSITIVE_INFINITY);

  const first = await eu.request("web", 5_000);
  await eu.pass(2_000);
  const later = await eu.request("web", 5_000);

  expect([first.outcome, later.outcome]).toMatchObject([{ code: "no-path-to-region" }, { code: "no-path-to-region" }]);
  expect(first.tookMs).toBeLessThanOrEqual(15_000);
  expect(later.tookMs).toBeLessThanOrEqual(2_000);
});

test("a link that was poor and is good again notices a dead region as fast as ever", async () => {
  const eu = await turnedTo(400);
  eu.link.delayMs = 0;
  await eu.pass(2_000);
  eu.stall(Number.POSITIVE_INFINITY);

  const { outcome, tookMs } = await eu.request("web", 5_000);

  // 3 s for the pings, and one attempt to connect again.
  expect(outcome).toMatchObject({ code: "no-path-to-region" });
  expect(tookMs).toBeLessThanOrEqual(4_700);
});
