import { Capacity } from "@steppe/concurrency";
import { type Call, silentLogger } from "@steppe/model";
import { EventsDefinition, FederationDefinition, JobGetRequest, JobGetResponse, JobsDefinition } from "@steppe/proto";
import { createStepClock, eventually } from "@steppe/runtime/internal";
import { afterEach, describe, expect, it } from "vitest";
import { grpcMethods } from "./grpc-definition.ts";
import { createGrpcServer } from "./grpc-server.ts";
import { Cleanup, call, clock, connect, deferred, serve, services } from "./testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

const { get } = grpcMethods(JobsDefinition);
const web = JobGetRequest.create({ JobID: "web" });
const found = JobGetResponse.create({ Job: { ID: "web" } });

describe("gRPC server", () => {
  it("refuses calls beyond the bound of a connection, then beyond that of all, but never another region's poll", async () => {
    // Three calls on a connection, and five in all.
    const capacity = new Capacity(clock, silentLogger, { limitBytes: 120_000, liveBytes: 0 });
    const release = deferred();
    const { report } = grpcMethods(FederationDefinition);
    const region = services({
      "jobs.get": () => release.promise.then(() => found),
      "federation.report": async () => FederationDefinition.methods.report.responseType.create(),
    });
    const options = { host: "127.0.0.1", port: 0, capacity, clock, logger: silentLogger };
    const server = await createGrpcServer(options, { region });
    cleanup.add(() => server.close(0));
    const open = () => connect(cleanup).to(`127.0.0.1:${server.port}`, undefined);
    const [first, second] = [open(), open()];
    const held: Promise<unknown>[] = [];
    const refusal = (text: string) => ({ code: "overloaded", message: expect.stringContaining(text) });

    for (let n = 0; n < 3; n++) held.push(first.unary(get, web, call()));
    await expect(first.unary(get, web, call())).rejects.toMatchObject(refusal("this connection"));
    for (let n = 0; n < 2; n++) held.push(second.unary(get, web, call()));
    await expect(second.unary(get, web, call())).rejects.toMatchObject(refusal("it has too many"));
    const subscription = EventsDefinition.methods.stream.requestType.create();
    const events = second.stream(grpcMethods(EventsDefinition).stream, subscription, call().signal);
    await expect(events[Symbol.asyncIterator]().next()).rejects.toMatchObject(refusal("it has too many"));
    await first.unary(report, FederationDefinition.methods.report.requestType.create(), call());

    release.resolve();
    await Promise.all(held);
    expect(await first.unary(get, web, call())).toEqual(found);
  });

  it("lets an open call finish while closing, and accepts no new call", async () => {
    const entered = deferred();
    const release = deferred();
    const slow = async () => {
      entered.resolve();
      await release.promise;
      return found;
    };
    const server = await serve(cleanup, { region: services({ "jobs.get": slow }) });
    const channel = connect(cleanup).to(`127.0.0.1:${server.port}`, undefined);
    const inHand = channel.unary(get, web, call());
    await entered.promise;
    const closed = server.close(60_000);
    // The channel learns from the HTTP/2 GOAWAY that the server is closing.
    await eventually(() => expect(channel.state).toBe("idle"));

    await expect(channel.unary(get, web, call())).rejects.toMatchObject({ kind: "refused", reached: false });
    release.resolve();
    expect(await inHand).toMatchObject({ Job: { ID: "web" } });
    await closed;
  });

  it("aborts a call that is still open after the grace period", async () => {
    const aborted = deferred();
    const entered = deferred();
    const stuck = (_: JobGetRequest, { signal }: Call) => {
      signal.addEventListener("abort", () => aborted.resolve());
      entered.resolve();
      return new Promise<JobGetResponse>(() => {});
    };
    const server = await serve(cleanup, { region: services({ "jobs.get": stuck }) });
    const inHand = connect(cleanup).to(`127.0.0.1:${server.port}`, undefined).unary(get, web, call());
    const lost = expect(inHand).rejects.toMatchObject({ kind: "lost", reached: true });
    await entered.promise;
    await server.close(20);

    await Promise.all([lost, aborted.promise]);
  });

  it("passes the caller's timeout to the handler", async () => {
    const given = deferred<number>();
    const see = async (_: JobGetRequest, { timeoutMs }: Call) => {
      given.resolve(timeoutMs);
      return found;
    };
    const server = await serve(cleanup, { region: services({ "jobs.get": see }) });
    await connect(cleanup, createStepClock())
      .to(`127.0.0.1:${server.port}`, undefined)
      .unary(get, web, call({ timeoutMs: 1_234 }));

    expect(await given.promise).toBeGreaterThan(1_000);
    expect(await given.promise).toBeLessThanOrEqual(1_235);
  });

  it("rejects a call to a missing service with an internal error that names the method", async () => {
    const server = await serve(cleanup, {});

    const failure = connect(cleanup).to(`127.0.0.1:${server.port}`, undefined).unary(get, web, call());
    await expect(failure).rejects.toMatchObject({ code: "internal", message: expect.stringContaining("Jobs/Get") });
  });

  it("fails to start on a port that is in use", async () => {
    const { port } = await serve(cleanup, {});

    const options = { host: "127.0.0.1", port, clock, logger: silentLogger };
    await expect(createGrpcServer(options, {})).rejects.toThrow(/EADDRINUSE|bind/);
  });
});
