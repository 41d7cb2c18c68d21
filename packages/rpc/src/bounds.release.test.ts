// Memory bounds: send queues for slow connections, and state kept for servers and regions that are gone.
import { Client, credentials } from "@grpc/grpc-js";
import {
  type CallReply,
  CallRequest,
  CallsDefinition,
  JobGetRequest,
  JobGetResponse,
  JobsDefinition,
} from "@steppe/proto";
import { countReachable, createStepClock, DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterEach, expect, test } from "vitest";
import { asBuffer, grpcMethods } from "./grpc-definition.ts";
import { Cleanup, call, caller, connect, deferred, serve, services } from "./testing/world.ts";

const { get: GET } = grpcMethods(JobsDefinition);
const { multiplex: MULTIPLEX } = grpcMethods(CallsDefinition);
const MIB = 2 ** 20;

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

/** Returns a job whose name has as many characters as the number in `JobID`. */
const get = async ({ JobID }: JobGetRequest) => JobGetResponse.create({ Job: { Name: "x".repeat(Number(JobID)) } });
const asked = (bytes: number) => JobGetRequest.create({ JobID: `${bytes}` });

async function channelToServer(clock = createStepClock()) {
  const { port } = await serve(cleanup, { region: services({ "jobs.get": get }) });
  return connect(cleanup, clock).to(`127.0.0.1:${port}`, undefined);
}

test("large responses fail once 256 MiB are queued on a connection, and small ones still pass", async () => {
  const channel = await channelToServer();
  const leaving = new AbortController();
  const large = Array.from({ length: 5 }, () => channel.unary(GET, asked(60 * MIB), call({ signal: leaving.signal })));
  const short = channel.unary(GET, asked(1), call());
  await expect(Promise.all(large).then(() => "all passed")).rejects.toThrow("congested");
  expect((await short).Job?.Name).toBe("x");
  leaving.abort();
  expect((await channel.unary(GET, asked(17 * MIB), call())).Job?.Name).toHaveLength(17 * MIB);
});

test("large requests fail once 256 MiB are queued on a connection, and pass again when it drains", async () => {
  const channel = await channelToServer();
  const large = GET.encodeRequest(JobGetRequest.create({ JobID: "1", Query: { Namespace: "x".repeat(60 * MIB) } }));
  const send = (options = call()) => channel.unary({ ...GET, encodeRequest: () => large }, asked(1), options);
  const leaving = new AbortController();
  const waiting = Promise.allSettled(Array.from({ length: 4 }, () => send(call({ signal: leaving.signal }))));
  await expect(send()).rejects.toThrow("congested");
  leaving.abort();
  await waiting;
  for (let n = 0; n < 5; n++) expect((await send()).Job?.Name).toBe("x");
});

test("the rest of a long response is not sent once its caller has given up", async () => {
  const { port } = await serve(cleanup, { region: services({ "jobs.get": get }) });
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), { "grpc.enable_http_proxy": 0 });
  cleanup.add(() => client.close());
  const stream = client.makeBidiStreamRequest(
    MULTIPLEX.path,
    (request: CallRequest) => asBuffer(MULTIPLEX.encodeRequest({ Calls: [request] })),
    (bytes) => MULTIPLEX.decodeResponse(bytes).Replies,
  );
  const Message = GET.encodeRequest(asked(32 * MIB));
  stream.write({ ID: 1, Method: GET.path, TimeoutMs: DEADLINE_MS, Message, TakesPieces: true });
  const chunks: CallReply[] = [];
  for await (const replies of stream as AsyncIterable<CallReply[]>) {
    if (chunks.length === 0 && replies.length > 0) stream.end(CallRequest.create({ ID: 1 }));
    chunks.push(...replies);
  }
  expect(chunks.at(-1)?.More).toBe(true);
});

test("an unreferenced channel is garbage collected, and a referenced one still enforces deadlines", async () => {
  const clock = createStepClock();
  const channels = connect(cleanup, clock);
  const entered = deferred();
  const hang = () => new Promise<object>(() => entered.resolve());
  const gone = await serve(cleanup, { region: services({}) });
  const hung = await serve(cleanup, { region: services({ "jobs.get": hang }) });
  await gone.close(0);
  const held = channels.to(`127.0.0.1:${hung.port}`, undefined);
  const callGone = async () => {
    const channel = channels.to(`127.0.0.1:${gone.port}`, undefined);
    await channel.unary(GET, asked(1), call()).catch(() => undefined);
    return new WeakRef(channel);
  };
  const forgotten = await callGone();
  await clock.advance(1_000);
  await eventually(async () => expect(await countReachable([forgotten])).toBe(0));

  expect(channels.to(held.address, undefined)).toBe(held);
  const failure = held.unary(GET, asked(1), call({ timeoutMs: 200 })).catch((error: Error) => error.message);
  await entered.promise;
  await clock.advance(500);
  expect(await failure).toContain("timed out");
});

test("the names of regions that do not exist are not remembered", async () => {
  const { forward } = caller(cleanup, [1]);
  const [known, unknown] = ["eu", "misspelt"].map((region) => [new WeakRef(forward(region))]);
  expect([await countReachable(known ?? []), await countReachable(unknown ?? [])]).toEqual([1, 0]);
  forward("eu");
});
