import { createConnection, type Socket } from "node:net";
import { type Call, SteppeError } from "@steppe/model";
import {
  ClientInputRequest,
  JobEvaluateRequest,
  JobGetRequest,
  JobGetResponse,
  JobListRequest,
  JobListResponse,
  JobRegisterRequest,
  JobRegisterResponse,
  StatusLeaderResponse,
  StatusRequest,
} from "@steppe/proto";
import { createStepClock, eventually } from "@steppe/runtime/internal";
import { afterEach, describe, expect, it } from "vitest";
import {
  Cleanup,
  call,
  caller,
  deferred,
  freezableProxy,
  listenTcp,
  pass,
  REFUSING_PORT,
  serve,
  services,
} from "../testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

const getWeb = JobGetRequest.create({ JobID: "web" });
const answer = (Index: number) => Promise.resolve(JobGetResponse.create({ Meta: { Index } }));
const blocking = JobGetRequest.create({ JobID: "web", Query: { MinQueryIndex: 7, MaxQueryTime: 60e9 } });

/** A server of region eu that responds to `jobs.get` with this index. */
const answering = (Index: number) => serve(cleanup, { region: services({ "jobs.get": () => answer(Index) }) });

describe("forwarding a request", () => {
  it("a read arrives with its region, the Forwarded flag and the client's options", async () => {
    const seen = deferred<JobGetRequest>();
    const get = (request: JobGetRequest) => {
      seen.resolve(request);
      return Promise.resolve(JobGetResponse.create({ Job: { ID: "web", Name: "größer" }, Meta: { Index: 12 } }));
    };
    const server = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const request = JobGetRequest.create({ JobID: "web", Query: { Namespace: "prod", AllowStale: true } });
    const response = await caller(cleanup, [server.port]).forward("eu").jobs.get(request, call());

    expect(response).toMatchObject({ Job: { ID: "web", Name: "größer" }, Meta: { Index: 12 } });
    const query = { Namespace: "prod", AllowStale: true, Region: "eu", Forwarded: true };
    expect(await seen.promise).toMatchObject({ JobID: "web", Query: query });
    expect(request.Query).toMatchObject({ Region: "", Forwarded: false });
  });

  it("a status request arrives with its region and the Forwarded flag", async () => {
    const leader = ({ Region, Forwarded }: StatusRequest) =>
      Promise.resolve(StatusLeaderResponse.create({ Address: `${Region} ${Forwarded}` }));
    const server = await serve(cleanup, { region: services({ "status.leader": leader }) });
    const { forward } = caller(cleanup, [server.port]);

    expect(await forward("eu").status.leader(StatusRequest.create({}), call())).toEqual({ Address: "eu true" });
  });

  it.each([
    ["without a request ID gets one", "", /^[0-9a-f-]{36}$/],
    ["with a request ID keeps it", "the-clients-own", /^the-clients-own$/],
  ])("a write %s", async (_, RequestID, expected) => {
    const evaluate = ({ Write }: JobEvaluateRequest) =>
      Promise.resolve(JobRegisterResponse.create({ EvalID: Write?.RequestID ?? "" }));
    const server = await serve(cleanup, { region: services({ "jobs.evaluate": evaluate }) });
    const { forward } = caller(cleanup, [server.port]);
    const request = JobEvaluateRequest.create({ JobID: "web", Write: { RequestID } });

    expect((await forward("eu").jobs.evaluate(request, call())).EvalID).toMatch(expected);
  });

  it("exec input moves to a connection of its own, so that other calls do not wait behind it", async () => {
    const methods = { "jobs.get": () => answer(1), "clientCalls.input": async () => ({}) };
    const server = await serve(cleanup, { region: services(methods) });
    const sockets: Socket[] = [];
    const port = await listenTcp(cleanup, (near) => {
      sockets.push(near);
      near.pipe(createConnection({ host: "127.0.0.1", port: server.port }).on("error", () => {})).pipe(near);
    });
    const { jobs, clientCalls } = caller(cleanup, [port]).forward("eu");
    await jobs.get(getWeb, call());
    const input = ClientInputRequest.create({ Data: Buffer.alloc(50_000) });

    await eventually(async () => {
      await clientCalls.input(input, call());
      expect(sockets[1]?.bytesRead).toBeGreaterThan(input.Data.length);
    });
  });

  it("a response of several megabytes arrives intact", async () => {
    const Jobs = Array.from({ length: 10_000 }, (_, index) => ({ ID: `job-${index}`, Name: "x".repeat(300) }));
    const list = () => Promise.resolve(JobListResponse.create({ Jobs }));
    const server = await serve(cleanup, { region: services({ "jobs.list": list }) });
    const { forward } = caller(cleanup, [server.port]);
    const response = await forward("eu").jobs.list(JobListRequest.create({}), call());

    expect(response.Jobs).toHaveLength(10_000);
    expect(response.Jobs.at(-1)?.ID).toBe("job-9999");
  });
});

describe("forwarding timeouts", () => {
  it("a blocking query may wait longer than the call timeout", async () => {
    const clock = createStepClock();
    const held = deferred();
    const entered = deferred<number>();
    const get = async (_: JobGetRequest, { timeoutMs }: Call) => {
      entered.resolve(timeoutMs);
      await held.promise;
      return answer(8);
    };
    const server = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const { forward } = caller(cleanup, [server.port], { time: clock });
    const response = forward("eu").jobs.get(blocking, call({ timeoutMs: 50 }));

    // The handler gets the caller's timeout for its work. The blocking wait comes on top.
    expect(await entered.promise).toBeLessThanOrEqual(51);
    await clock.advance(59_000);
    held.resolve();
    expect(await response).toMatchObject({ Meta: { Index: 8 } });
  });

  it("a client's abort cancels the call on the remote server", async () => {
    const entered = deferred();
    const aborted = deferred();
    const get = (_: JobGetRequest, { signal }: Call) =>
      new Promise<JobGetResponse>((_, reject) => {
        entered.resolve();
        signal.addEventListener("abort", () => {
          aborted.resolve();
          reject(signal.reason);
        });
      });
    const server = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const { forward } = caller(cleanup, [server.port]);
    const client = new AbortController();
    const response = forward("eu").jobs.get(blocking, call({ signal: client.signal }));
    await entered.promise;
    client.abort(new Error("client gone"));

    await expect(response).rejects.toThrow("client gone");
    await aborted.promise;
  });

  it("a slow but live server causes a timeout, and is not marked as suspect", async () => {
    const get = (_: JobGetRequest, { signal }: Call) =>
      new Promise<JobGetResponse>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    const server = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const { forward, directory } = caller(cleanup, [server.port]);

    const failure = forward("eu").jobs.get(getWeb, call({ timeoutMs: 100 }));
    await expect(failure).rejects.toMatchObject({ code: "timeout" });
    expect(directory.members(0).map((it) => it.Status)).toEqual(["alive", "alive"]);
  });

  it("a call to a server that accepts but never responds fails within 5 s, and the next at once", async () => {
    const clock = createStepClock();
    const { forward, directory } = caller(cleanup, [await listenTcp(cleanup, () => {})], { time: clock });
    const first = forward("eu").jobs.get(getWeb, call());
    const failed = expect(first).rejects.toMatchObject({ code: "no-path-to-region", message: "No path to region" });
    await pass(clock, 4_900);
    await failed;

    await expect(forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject({ code: "no-path-to-region" });
    expect(directory.regions(clock.monotonicMs())).toEqual(["us"]);
  });

  it("a call to three silent servers fails within 2 s, because they are dialled in parallel", async () => {
    const clock = createStepClock();
    const silent = () => listenTcp(cleanup, () => {});
    const { forward } = caller(cleanup, [await silent(), await silent(), await silent()], { time: clock });
    const failed = expect(forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject({
      code: "no-path-to-region",
    });
    await pass(clock, 2_000);

    await failed;
  });

  it("a read on a server that hangs moves to the next server, or fails if none responds", async () => {
    const entered = deferred();
    let calls = 0;
    const get = () => {
      calls += 1;
      if (calls === 2) entered.resolve();
      return new Promise<JobGetResponse>(() => {});
    };
    const hanging = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const proxy = await freezableProxy(cleanup, hanging.port);
    const silent = () => listenTcp(cleanup, () => {});
    const alone = caller(cleanup, [proxy.port, await silent(), await silent()]);
    const withOther = caller(cleanup, [proxy.port, (await answering(9)).port]);
    // The error depends on which happens first: all servers have been tried, or the call's 5 s run out.
    const failed = expect(alone.forward("eu").jobs.get(getWeb, call({ timeoutMs: 5_000 }))).rejects.toMatchObject({
      code: expect.stringMatching(/^(no-path-to-region|timeout)$/),
    });
    const held = withOther.forward("eu").jobs.get(blocking, call());
    await entered.promise;
    proxy.freeze();

    // The read moves to the next server, although it was allowed to block for a minute.
    expect(await held).toMatchObject({ Meta: { Index: 9 } });
    await failed;
  });

  it("pings detect within 3 s that a server hangs during a call", async () => {
    const clock = createStepClock();
    const entered = deferred();
    const get = () => {
      entered.resolve();
      return new Promise<JobGetResponse>(() => {});
    };
    const hanging = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const proxy = await freezableProxy(cleanup, hanging.port);
    const { forward } = caller(cleanup, [proxy.port, (await answering(9)).port], { time: clock });
    const held = forward("eu").jobs.get(blocking, call());
    await entered.promise;
    proxy.freeze();

    await pass(clock, 3_000);

    expect(await held).toMatchObject({ Meta: { Index: 9 } });
  });

  it("a write fails within 5 s with an unknown outcome if all servers hang", async () => {
    const clock = createStepClock();
    const entered = deferred();
    const evaluate = () => {
      entered.resolve();
      return new Promise<JobRegisterResponse>(() => {});
    };
    const hanging = await serve(cleanup, { region: services({ "jobs.evaluate": evaluate }) });
    const proxy = await freezableProxy(cleanup, hanging.port);
    const ports = [proxy.port, await listenTcp(cleanup, () => {})];
    const { forward } = caller(cleanup, ports, { time: clock });
    const failed = expect(
      forward("eu").jobs.evaluate(JobEvaluateRequest.create({ JobID: "web" }), call({ timeoutMs: 5_000 })),
    ).rejects.toMatchObject({ code: "outcome-unknown" });
    await entered.promise;
    proxy.freeze();
    await pass(clock, 5_000);

    await failed;
  });
});

describe("forwarding to failing servers", () => {
  it("a call to an unknown region fails with no-path-to-region", async () => {
    const { forward } = caller(cleanup, []);

    const failure = forward("mars").jobs.get(getWeb, call());
    await expect(failure).rejects.toMatchObject({ code: "no-path-to-region", message: "No path to region" });
  });

  it("if the first server refuses connections, the second responds and is preferred from then on", async () => {
    const server = await answering(3);
    const { forward, directory } = caller(cleanup, [REFUSING_PORT, server.port]);
    for (let round = 0; round < 3; round++) {
      expect(await forward("eu").jobs.get(getWeb, call())).toMatchObject({ Meta: { Index: 3 } });
    }

    expect(directory.servers("eu", 0).map(({ name, alive }) => [name, alive])).toEqual([
      ["eu-2.eu", true],
      ["eu-1.eu", false],
    ]);
  });

  it("a call fails immediately if the only server refuses connections", async () => {
    const { forward } = caller(cleanup, [REFUSING_PORT], { time: createStepClock() });

    await expect(forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject({ code: "no-path-to-region" });
  });

  it("if a server dies during a write, the next server gets the same request ID", async () => {
    const seen: (string | undefined)[] = [];
    const arrived = deferred();
    const first = await serve(cleanup, {
      region: services({
        "jobs.register": ({ Write }: JobRegisterRequest) => {
          seen.push(Write?.RequestID);
          arrived.resolve();
          return new Promise<object>(() => {});
        },
      }),
    });
    const second = await serve(cleanup, {
      region: services({
        "jobs.register": ({ Write }: JobRegisterRequest) => {
          seen.push(Write?.RequestID);
          return Promise.resolve(JobRegisterResponse.create({ EvalID: "e1" }));
        },
      }),
    });
    const { forward } = caller(cleanup, [first.port, second.port]);
    const response = forward("eu").jobs.register(JobRegisterRequest.create({ Job: { ID: "web" } }), call());
    await arrived.promise;
    await first.close(0);

    expect(await response).toMatchObject({ EvalID: "e1" });
    expect(seen[0]).toMatch(/^[0-9a-f-]{36}$/);
    expect(seen).toEqual([seen[0], seen[0]]);
  });

  it.each([
    [
      "write, the error is outcome-unknown with retry advice",
      "evaluate",
      "outcome-unknown",
      /may or may not have taken effect.*Idempotency-Key is safe/,
    ],
    ["read, the error is no-path-to-region", "get", "no-path-to-region", /^No path to region$/],
  ] as const)("if every server dies during a %s", async (_, method, code, message) => {
    const server: { close?: () => Promise<void> } = {};
    const die = async () => {
      void server.close?.();
      return new Promise<object>(() => {});
    };
    const { port, close } = await serve(cleanup, { region: services({ "jobs.evaluate": die, "jobs.get": die }) });
    server.close = () => close(0);
    const { jobs } = caller(cleanup, [port]).forward("eu");
    const failure =
      method === "get" ? jobs.get(getWeb, call()) : jobs.evaluate(JobEvaluateRequest.create({ JobID: "web" }), call());

    await expect(failure).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  });

  it("a write whose retry gets no-quorum has an unknown outcome, as the first attempt may have applied", async () => {
    const dying: { close?: () => Promise<void> } = {};
    const first = await serve(cleanup, {
      region: services({
        "jobs.evaluate": () => {
          void dying.close?.();
          return new Promise<object>(() => {});
        },
      }),
    });
    dying.close = () => first.close(0);
    const refuse = () => Promise.reject(new SteppeError("no-quorum", "log takes no writes"));
    const second = await serve(cleanup, { region: services({ "jobs.evaluate": refuse }) });
    const { forward } = caller(cleanup, [first.port, second.port]);

    const failure = forward("eu").jobs.evaluate(JobEvaluateRequest.create({ JobID: "web" }), call());
    await expect(failure).rejects.toMatchObject({ code: "outcome-unknown" });
  });

  it("after no-quorum, the next server gets the same request ID and is preferred from then on", async () => {
    const seen: string[] = [];
    const refuse = ({ Write }: JobRegisterRequest) => {
      seen.push(`cut off ${Write?.RequestID}`);
      return Promise.reject(new SteppeError("no-quorum", "No cluster leader"));
    };
    const take = ({ Write }: JobRegisterRequest) => {
      seen.push(`in touch ${Write?.RequestID}`);
      return Promise.resolve(JobRegisterResponse.create({ EvalID: "e1" }));
    };
    const first = await serve(cleanup, { region: services({ "jobs.register": refuse }) });
    const second = await serve(cleanup, { region: services({ "jobs.register": take }) });
    const { forward } = caller(cleanup, [first.port, second.port]);
    const register = (RequestID: string) =>
      forward("eu").jobs.register(JobRegisterRequest.create({ Write: { RequestID }, Job: { ID: "web" } }), call());

    expect(await register("a")).toMatchObject({ EvalID: "e1" });
    await register("b");
    expect(seen).toEqual(["cut off a", "in touch a", "in touch b"]);
  });

  it("a call fails immediately with no-leader if all servers are cut off from their log", async () => {
    const refuse = () => Promise.reject(new SteppeError("no-quorum", "No cluster leader"));
    const ports = await Promise.all(
      [1, 2].map(async () => (await serve(cleanup, { region: services({ "jobs.get": refuse }) })).port),
    );
    const { forward } = caller(cleanup, ports, { time: createStepClock() });

    await expect(forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject({ code: "no-leader" });
  });

  it("blocking queries move to the next server as soon as their server closes", async () => {
    const entered = deferred();
    const get = (_: JobGetRequest, { signal }: Call) =>
      new Promise<JobGetResponse>((_, reject) => {
        entered.resolve();
        signal.addEventListener("abort", () => reject(signal.reason));
      });
    const first = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const { forward } = caller(cleanup, [first.port, (await answering(4)).port]);
    const response = forward("eu").jobs.get(blocking, call());
    await entered.promise;
    await first.close(60_000);

    expect(await response).toMatchObject({ Meta: { Index: 4 } });
  });

  it("the next call reconnects after an idle connection is cut", async () => {
    const server = await answering(5);
    const cut = deferred<() => void>();
    const port = await listenTcp(cleanup, (near) => {
      const far = createConnection({ host: "127.0.0.1", port: server.port });
      near.pipe(far).pipe(near);
      cut.resolve(() => void near.destroy());
    });
    const { forward } = caller(cleanup, [port]);
    await forward("eu").jobs.get(getWeb, call());
    (await cut.promise)();

    expect(await forward("eu").jobs.get(getWeb, call())).toMatchObject({ Meta: { Index: 5 } });
  });
});
