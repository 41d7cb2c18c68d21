// Streams of another region, over real connections.
import { connect } from "node:net";
import { SteppeError } from "@steppe/model";
import { EventBatch, EventStreamRequest, JobGetRequest, JobGetResponse } from "@steppe/proto";
import { afterEach, describe, expect, it } from "vitest";
import { Cleanup, call, caller, deferred, listenTcp, REFUSING_PORT, serve, services } from "../testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

const batch = (Index: number): EventBatch => EventBatch.create({ Index });
const request = EventStreamRequest.create({ Query: { Namespace: "prod" }, Index: 7 });

/** A server of region eu that serves `events.stream` with this function. */
const streaming = (stream: (request: EventStreamRequest, call: { signal: AbortSignal }) => AsyncIterable<EventBatch>) =>
  serve(cleanup, { region: services({ "events.stream": stream }) });

async function indexes(stream: AsyncIterable<EventBatch>): Promise<number[]> {
  const seen = [];
  for await (const { Index } of stream) seen.push(Index);
  return seen;
}

describe("a forwarded stream", () => {
  it("is requested with its region and the Forwarded flag, and delivers every message", async () => {
    const seen = deferred<EventStreamRequest>();
    const server = await streaming(async function* (asked) {
      seen.resolve(asked);
      for (const index of [1, 2, 3]) yield batch(index);
    });
    const { forward } = caller(cleanup, [server.port]);

    expect(await indexes(forward("eu").events.stream(request, call()))).toEqual([1, 2, 3]);
    expect(await seen.promise).toMatchObject({ Index: 7, Query: { Namespace: "prod", Region: "eu", Forwarded: true } });
  });

  it("uses the connection for unary calls if a second connection fails", async () => {
    const region = services({
      "jobs.get": async () => JobGetResponse.create(),
      async *"events.stream"() {
        yield batch(1);
      },
    });
    const { port } = await serve(cleanup, { region });
    let connections = 0;
    const onlyOnce = await listenTcp(cleanup, (near) => {
      if (connections++ > 0) return void near.destroy();
      near.pipe(connect(port, "127.0.0.1").on("error", () => {})).pipe(near);
    });
    const eu = caller(cleanup, [onlyOnce]).forward("eu");
    await eu.jobs.get(JobGetRequest.create(), call());

    expect(await indexes(eu.events.stream(request, call()))).toEqual([1]);
    expect(connections).toBeGreaterThan(1);
  });

  it("ends on the server when the consumer stops", async () => {
    const ended = deferred();
    const server = await streaming(async function* (_, { signal }) {
      signal.addEventListener("abort", () => ended.resolve());
      yield batch(1);
      await ended.promise;
    });
    const { forward } = caller(cleanup, [server.port]);
    for await (const { Index } of forward("eu").events.stream(request, call())) if (Index === 1) break;

    await ended.promise;
  });

  it("moves to the next server if the first refuses connections", async () => {
    const server = await streaming(async function* () {
      yield batch(5);
    });
    const { forward } = caller(cleanup, [REFUSING_PORT, server.port]);

    expect(await indexes(forward("eu").events.stream(request, call()))).toEqual([5]);
  });

  it("fails with the code and message of the remote error", async () => {
    // biome-ignore lint/correctness/useYield: it fails before it has anything to give
    const server = await streaming(async function* () {
      throw new SteppeError("invalid", "the oldest index it still has is 9");
    });
    const { forward } = caller(cleanup, [server.port]);

    await expect(indexes(forward("eu").events.stream(request, call()))).rejects.toMatchObject({
      code: "invalid",
      message: "the oldest index it still has is 9",
    });
  });
});
