// Transfers that take longer than every timeout and keepalive, on real sockets. The tests run concurrently.
import { once } from "node:events";
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { silentLogger } from "@steppe/model";
import {
  EventBatch,
  EventsDefinition,
  JobGetRequest,
  JobGetResponse,
  JobRegisterRequest,
  JobRegisterResponse,
  JobsDefinition,
} from "@steppe/proto";
import { createAuthority } from "@steppe/runtime/certificates";
import { createStepClock, eventually } from "@steppe/runtime/internal";
import { afterAll, describe, expect, it } from "vitest";
import { createChannels } from "./channels.ts";
import { grpcMethods } from "./grpc-definition.ts";
import { createGrpcServer } from "./grpc-server.ts";
import { InboundConnections } from "./inbound-connections.ts";
import { listenForGrpc } from "./listener.ts";
import { SocketProgress } from "./socket-progress.ts";
import { Cleanup, call, deferred, listenTcp, pacedClock, pass, services, slowLine } from "./testing/world.ts";
import { TlsIdentity } from "./tls-identity.ts";

const cleanup = new Cleanup();
afterAll(() => cleanup.run());
const clock = pacedClock(cleanup);

const { get: GET, register: REGISTER } = grpcMethods(JobsDefinition);
const { stream: EVENTS } = grpcMethods(EventsDefinition);
const RATE = 200_000;
/** Takes 4 s to transfer at `RATE`. */
const BYTES = 800_000;

const authority = await createAuthority("authority", 1);
const certificate = { commonName: "server.eu.steppe", dnsNames: ["server.eu.steppe"], ipAddresses: [], days: 1 };
const MATERIAL = { ca: authority.cert, ...(await authority.sign(certificate)) };

/** A server behind a slow link. `JobID` gives the length of the returned job's name; the ID `hung` never responds. */
async function slowServer(secure: { tls?: TlsIdentity }, timeoutMs = 2_500) {
  const region = services({
    "jobs.get": ({ JobID }: JobGetRequest) =>
      JobID === "hung"
        ? deferred<object>().promise
        : Promise.resolve(JobGetResponse.create({ Job: { Name: "x".repeat(Number(JobID)) } })),
    "jobs.register": async ({ Job }: JobRegisterRequest) =>
      JobRegisterResponse.create({ EvalID: `${Job?.Name?.length}` }),
    async *"events.stream"() {
      for (let Index = 1; ; Index++) yield await clock.after(100).then(() => EventBatch.create({ Index }));
    },
  });
  const deps = { clock, logger: silentLogger, ...secure };
  const server = await createGrpcServer({ host: "127.0.0.1", port: 0, region: "eu", ...deps }, { region });
  cleanup.add(() => server.close(0));
  const line = await slowLine(cleanup, server.port, RATE, clock);
  const channels = createChannels(deps);
  cleanup.add(() => channels.close());
  const channel = channels.to(`127.0.0.1:${line.port}`, "eu");
  const get = async (id: number | "hung") =>
    (await channel.unary(GET, JobGetRequest.create({ JobID: String(id) }), call({ timeoutMs }))).Job?.Name?.length;
  const register = async (bytes: number) => {
    const request = JobRegisterRequest.create({ Job: { Name: "x".repeat(bytes) } });
    return Number((await channel.unary(REGISTER, request, call({ timeoutMs }))).EvalID);
  };
  await get(1);
  return { channel, get, register, mute: line.mute };
}

describe.concurrent.each([
  ["without TLS", {}],
  ["with TLS", { tls: new TlsIdentity(MATERIAL) }],
])("a slow link %s", (_, secure) => {
  it.each(["get", "register"] as const)("large %s completes, and so does a call behind it", async (method) => {
    const server = await slowServer(secure);
    const large = server[method](BYTES);
    await clock.after(300);

    expect(await Promise.all([large, server.get(2)])).toEqual([BYTES, 2]);
  });

  it.each(["get", "register"] as const)("large %s fails when the link goes silent", async (method) => {
    const server = await slowServer(secure, 60_000);
    const large = server[method](4 * BYTES);
    await clock.after(1_500);
    server.mute("near");
    server.mute("far");
    const mutedMs = clock.monotonicMs();

    await expect(large).rejects.toMatchObject({ kind: "lost", reached: true });
    // Detection takes 3 s, but starts only after the proxy has drained the sender's buffer.
    expect(clock.monotonicMs() - mutedMs).toBeLessThan(10_000);
  });

  it("a call that the server never finishes still times out after a transfer", async () => {
    const server = await slowServer(secure);
    const hung = expect(server.get("hung")).rejects.toMatchObject({ kind: "deadline" });

    expect(await server.get(BYTES / 2)).toBe(BYTES / 2);
    await hung;
  });

  it("a stream fails when nothing reaches the server, even while messages still arrive", async () => {
    const { channel, mute } = await slowServer(secure);
    let last = 0;
    const read = async () => {
      for await (const { Index } of channel.stream(EVENTS, EVENTS.decodeRequest(new Uint8Array(0)), call().signal)) {
        mute("near");
        last = Index;
      }
    };

    await expect(read()).rejects.toMatchObject({ kind: "lost" });
    // The server's own keepalive would take 150 batches.
    expect(last).toBeLessThan(60);
  });
});

it("the server drops a caller after 15 s without a byte, but keeps a caller that sends any", async () => {
  const time = createStepClock();
  const connections = new InboundConnections(time);
  cleanup.add(() => connections.close(0));
  const accepted: Socket[] = [];
  const port = await listenTcp(cleanup, (socket) => {
    accepted.push(socket.resume());
    connections.add(socket);
  });
  const callers = [connectTcp(port, "127.0.0.1"), connectTcp(port, "127.0.0.1")];
  await eventually(() => expect(accepted.length).toBe(2));

  await pass(time, 14_000);
  callers[1]?.write("x");
  await eventually(() => expect(accepted.map(({ bytesRead }) => bytesRead)).toEqual([0, 1]));
  expect(accepted.map(({ destroyed }) => destroyed)).toEqual([false, false]);
  await pass(time, 1_000);

  expect(accepted.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});

it.each([undefined, new TlsIdentity(MATERIAL)])("a draining send buffer counts as a transfer (%#)", async (tls) => {
  const listener = await listenForGrpc({ host: "127.0.0.1", port: 0, tls, logger: silentLogger });
  cleanup.add(() => listener.close());
  const accepted = new Promise<Socket>((resolve) => listener.handTo(resolve));
  const to = { host: "127.0.0.1", port: listener.port };
  const reader = tls ? connectTls({ ...to, ...MATERIAL, servername: "server.eu.steppe" }) : connectTcp(to);
  const writer = await accepted;
  cleanup.add(() => void [writer.destroy(), reader.on("error", () => {}).destroy()]);
  const progress = new SocketProgress(writer);
  writer.write(Buffer.alloc(32 * 2 ** 20));
  await once(reader, "readable");
  progress.sample();

  reader.resume();
  await once(writer, "drain");

  expect([progress.sample(), progress.sample()]).toEqual(["transfer", "none"]);
});
