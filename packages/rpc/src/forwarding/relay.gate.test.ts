// Region us calls eu through ap, over gRPC with mutual TLS.

import { type Call, type Clock, SteppeError, silentLogger } from "@steppe/model";
import {
  ClientInputRequest,
  JobEvaluateRequest,
  JobGetRequest,
  JobGetResponse,
  JobRegisterResponse,
  type Member,
  RegionReportRequest,
} from "@steppe/proto";
import { createAuthority } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, it } from "vitest";
import { createChannels } from "../channels.ts";
import { type GrpcMethod, grpcMethods } from "../grpc-definition.ts";
import { createGrpcServer } from "../grpc-server.ts";
import { createDirectory } from "../members/directory.ts";
import { mapRegionServices, REGION_DEFINITIONS, type RegionServices } from "../region-services.ts";
import { Cleanup, call, longLine, member, pacedClock, REFUSING_PORT, random, services } from "../testing/world.ts";
import { TlsIdentity } from "../tls-identity.ts";
import { createForward } from "./forward-client.ts";
import { createRelay } from "./relay.ts";

const cleanup = new Cleanup();
let clock: Clock;
beforeEach(() => {
  clock = pacedClock(cleanup);
});
afterEach(() => cleanup.run());

const authority = await createAuthority("authority", 1);
const getWeb = JobGetRequest.create({ JobID: "web" });
const NO_PATH = { code: "no-path-to-region", message: "No path to region" };

/** A server of `region` that serves `own`, and relays unless `isEnabled` is false. */
async function server(region: string, own = services({}), { isEnabled = true, certifiedFor = region } = {}) {
  const name = `server.${certifiedFor}.steppe`;
  const signed = await authority.sign({ commonName: name, dnsNames: [name], ipAddresses: [], days: 1 });
  const tls = new TlsIdentity({ ca: authority.cert, ...signed }, {});
  const channels = createChannels({ clock, logger: silentLogger, tls });
  cleanup.add(() => channels.close());
  const directory = createDirectory({ self: member(region, region), relay: true, failAfterMs: 60_000 });
  const options = { self: { region }, directory, channels, clock, random, logger: silentLogger };
  const seen = { relayed: 0 };
  const served = createRelay(options, isEnabled).serve(own, () => seen.relayed++);
  const grpc = await createGrpcServer({ ...options, host: "127.0.0.1", port: 0, region, tls }, { region: served });
  cleanup.add(() => grpc.close(0));
  /** Learns of a server and dials it, as the member exchange does. Resolves with whether that worked. */
  const meet = async (other: string, GrpcPort: number, Tags: Member["Tags"] = {}) => {
    directory.merge([member(other, other, { GrpcPort, Heartbeat: 1, Tags })], clock.monotonicMs());
    const channel = channels.to(`127.0.0.1:${GrpcPort}`, other);
    channel.warm();
    await eventually(() => expect(channel.state).not.toBe("connecting"));
    return channel.state === "ready";
  };
  return { port: grpc.port, forward: createForward(options), meet, seen, close: () => grpc.close(0) };
}

/** `direct`: the port at which us dials eu. By default it refuses connections. */
async function triangle(inEu: RegionServices, direct = async (_port: number) => REFUSING_PORT, isEnabled = true) {
  const [us, eu, ap] = [await server("us"), await server("eu", inEu), await server("ap", undefined, { isEnabled })];
  await ap.meet("eu", eu.port);
  await us.meet("ap", ap.port, { relay: "eu" });
  await us.meet("eu", await direct(eu.port));
  return { us, eu, ap };
}

it("every method except the report is relayed, and arrives with its region and the Forwarded flag", async () => {
  const marksOf = (request: { Query?: object; Write?: object }) =>
    new SteppeError("invalid", JSON.stringify(request.Query ?? request.Write ?? request));
  const echo = () => (request: object) => {
    throw marksOf(request);
  };
  const { us } = await triangle(mapRegionServices(echo, echo));
  const inEu = us.forward("eu") as unknown as Record<string, Record<string, (request: unknown, call: Call) => unknown>>;

  for (const [service, definition] of Object.entries(REGION_DEFINITIONS)) {
    for (const [name, method] of Object.entries<GrpcMethod>(grpcMethods(definition))) {
      if (`${service}.${name}` === "federation.report") continue;
      const result = inEu[service]?.[name]?.(method.decodeRequest(new Uint8Array(0)), call());
      const first = method.responseStream ? (result as AsyncGenerator).next() : (result as Promise<unknown>);
      const error = (await first.catch((it: unknown) => it)) as Error;
      expect(error.message, method.path).toMatch(/"Region":"eu".*"Forwarded":true/);
      expect(error.message, method.path).not.toContain("Relay");
    }
  }
  await expect(us.forward("eu").federation.report(RegionReportRequest.create(), call())).rejects.toMatchObject(NO_PATH);
});

it("a write whose response is lost is relayed with the same ID and token, in the time that is left", async () => {
  const arrivals: { id: string; token: string; timeoutMs: number }[] = [];
  let loseResponses = () => {};
  const evaluate = async ({ Write }: JobEvaluateRequest, { timeoutMs }: Call) => {
    arrivals.push({ id: Write?.RequestID ?? "", token: Write?.AuthToken ?? "", timeoutMs });
    loseResponses();
    return JobRegisterResponse.create({ EvalID: "done" });
  };
  const { us } = await triangle(services({ "jobs.evaluate": evaluate }), async (port) => {
    const line = await longLine(cleanup, port, 0);
    loseResponses = () => line.mute("far");
    return line.port;
  });
  const request = JobEvaluateRequest.create({ Write: { AuthToken: "callers" } });

  expect(await us.forward("eu").jobs.evaluate(request, call({ timeoutMs: 5_000 }))).toMatchObject({ EvalID: "done" });
  const same = { id: arrivals[0]?.id, token: "callers" };
  expect(arrivals).toMatchObject([same, same]);
  expect(same.id).not.toBe("");
  expect(arrivals[1]?.timeoutMs).toBeLessThan(4_000);
});

it("input for a node whose response is lost is not sent again, and the next is relayed", async () => {
  const arrivals: string[] = [];
  let loseResponses = () => {};
  const input = async ({ CallID }: ClientInputRequest) => {
    arrivals.push(CallID);
    loseResponses();
    return {};
  };
  const { us } = await triangle(services({ "clientCalls.input": input }), async (port) => {
    const line = await longLine(cleanup, port, 0);
    loseResponses = () => line.mute("far");
    return line.port;
  });
  const send = (CallID: string) => us.forward("eu").clientCalls.input(ClientInputRequest.create({ CallID }), call());

  await expect(send("lost")).rejects.toBeInstanceOf(SteppeError);
  await send("next");
  expect(arrivals).toEqual(["lost", "next"]);
});

it("a blocking query whose link fails waits only for the rest of its time", async () => {
  const waits: number[] = [];
  let cut = () => {};
  const get = async ({ Query }: JobGetRequest) => {
    waits.push((Query?.MaxQueryTime ?? 0) / 1e6);
    cut();
    return JobGetResponse.create();
  };
  const { us } = await triangle(services({ "jobs.get": get }), async (port) => {
    const line = await longLine(cleanup, port, 0);
    cut = () => line.mute("far");
    return line.port;
  });
  await us.forward("eu").jobs.get(JobGetRequest.create({ Query: { MinQueryIndex: 7, MaxQueryTime: 60e9 } }), call());

  expect(waits[0]).toBe(60_000);
  expect(waits[1]).toBeLessThan(59_000);
  expect(waits[1]).toBeGreaterThan(50_000);
});

it("a relayed blocking query outlasts an election", async () => {
  let calls = 0;
  const get = async () => {
    // The first refusal comes after a wait for the log, and the next two at once.
    if (calls++ === 0) await clock.after(1_100);
    if (calls <= 3) throw new SteppeError("no-quorum", "No cluster leader");
    return JobGetResponse.create({ Meta: { Index: 8 } });
  };
  const { us } = await triangle(services({ "jobs.get": get }));
  const request = JobGetRequest.create({ Query: { MinQueryIndex: 7, MaxQueryTime: 60e9 } });

  expect(await us.forward("eu").jobs.get(request, call())).toMatchObject({ Meta: { Index: 8 } });
});

it("a target that dies with a relayed write leaves its outcome unknown, and later requests have no path", async () => {
  const { us, eu } = await triangle(services({ "jobs.evaluate": () => new Promise(() => void eu.close()) }));
  const write = () => us.forward("eu").jobs.evaluate(JobEvaluateRequest.create(), call());

  await expect(write()).rejects.toMatchObject({ code: "outcome-unknown" });
  await expect(write()).rejects.toMatchObject(NO_PATH);
});

it("a server that has not opted in neither relays nor runs the request", async () => {
  const { us, ap } = await triangle(services({ "jobs.get": async () => JobGetResponse.create() }), undefined, false);

  await expect(us.forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject(NO_PATH);
  expect(ap.seen.relayed).toBe(0);
});

it("a relay does not use another relay", async () => {
  const eu = await server("eu", services({ "jobs.get": async () => JobGetResponse.create() }));
  const [us, ap, sa] = [await server("us"), await server("ap"), await server("sa")];
  await sa.meet("eu", eu.port);
  await ap.meet("sa", sa.port, { relay: "eu" });
  await us.meet("ap", ap.port, { relay: "eu" });
  for (const cutOff of [us, ap]) await cutOff.meet("eu", REFUSING_PORT);

  await expect(us.forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject(NO_PATH);
  expect([ap.seen.relayed, sa.seen.relayed]).toEqual([1, 0]);
});

it.each(["ap", "eu"])("a server of %s with another region's certificate gets no request", async (wrong) => {
  const certified = (region: string) => ({ certifiedFor: region === wrong ? "sa" : region });
  const eu = await server("eu", services({ "jobs.get": async () => JobGetResponse.create() }), certified("eu"));
  const [us, ap] = [await server("us"), await server("ap", undefined, certified("ap"))];
  await ap.meet("eu", eu.port);
  await us.meet("ap", ap.port, { relay: "eu" });
  await us.meet("eu", REFUSING_PORT);

  await expect(us.forward("eu").jobs.get(getWeb, call())).rejects.toMatchObject(NO_PATH);
});
