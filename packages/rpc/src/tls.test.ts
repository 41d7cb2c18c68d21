// Mutual TLS with real certificates: which certificate may do what, on both ends.
import { connect as connectTcp } from "node:net";
import { type Call, silentLogger } from "@steppe/model";
import { JobGetResponse, JobsDefinition, MembershipDefinition, NodeAgentsDefinition } from "@steppe/proto";
import { type Authority, createAuthority } from "@steppe/runtime/certificates";
import { recordingLogger } from "@steppe/runtime/internal";
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import { certificateNames } from "./certificate-names.ts";
import { createChannels } from "./channels.ts";
import { type GrpcMethod, grpcMethods } from "./grpc-definition.ts";
import { createGrpcServer, type GrpcServer } from "./grpc-server.ts";
import { createDirectory } from "./members/directory.ts";
import { createMemberGossip } from "./members/member-gossip.ts";
import type { PeerCall } from "./region-services.ts";
import { Cleanup, call, clock, member, random, services } from "./testing/world.ts";
import { TlsIdentity, type TlsMaterial, type TlsSettings } from "./tls-identity.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

let authority: Authority;
let stranger: Authority;
beforeAll(async () => {
  authority = await createAuthority("authority", 1);
  stranger = await createAuthority("authority", 1);
});

async function material(name: string, by = authority): Promise<TlsMaterial> {
  const signed = await by.sign({ commonName: name, dnsNames: [name], ipAddresses: [], days: 1 });
  return { ca: by.cert, ...signed };
}

async function identity(name: string, by = authority, settings: TlsSettings = {}): Promise<TlsIdentity> {
  return new TlsIdentity(await material(name, by), settings);
}

const METHODS = {
  region: grpcMethods(JobsDefinition).get as GrpcMethod,
  membership: grpcMethods(MembershipDefinition).exchange as GrpcMethod,
  nodeAgents: grpcMethods(NodeAgentsDefinition).heartbeat as GrpcMethod,
};

const blank = (method: GrpcMethod) => method.decodeRequest(new Uint8Array(0));

/** A server of region `eu` that returns a stub response to every authorized call. */
async function serveTls(tls: TlsIdentity): Promise<GrpcServer> {
  const heartbeat = async () => grpcMethods(NodeAgentsDefinition).heartbeat.decodeResponse(new Uint8Array(0));
  const unasked = () => Promise.reject(new Error("unexpected call"));
  const server = await createGrpcServer(
    { host: "127.0.0.1", port: 0, region: "eu", tls, clock, logger: silentLogger },
    {
      region: services({ "jobs.get": async () => JobGetResponse.create({ Job: { ID: "web" } }) }),
      membership: { exchange: async () => ({ Members: [], Brief: false }), held: unasked, health: unasked },
      nodeAgents: {
        heartbeat,
        register: unasked,
        updateAllocations: unasked,
        reportAllocations: unasked,
        watchAllocations: async function* () {},
        answer: unasked,
        signIdentity: unasked,
        renewLease: unasked,
        drain: unasked,
        takeRequests: async function* () {},
      },
    },
  );
  cleanup.add(() => server.close(0));
  return server;
}

/** Makes one call. Resolves with its error, or with undefined if it succeeds. */
async function ask(
  { port }: GrpcServer,
  tls: TlsIdentity | undefined,
  group: keyof typeof METHODS = "region",
  region: string | undefined = "eu",
): Promise<unknown> {
  const channels = createChannels({ clock, logger: silentLogger, ...(tls && { tls }) });
  cleanup.add(() => channels.close());
  return channels
    .to(`127.0.0.1:${port}`, region)
    .unary(METHODS[group], blank(METHODS[group]), call())
    .then(
      () => undefined,
      (error: unknown) => error,
    );
}

const denied = { code: "permission-denied" };
const noConnection = { name: "TransportFailure", kind: "refused" };

describe("a gRPC server with TLS", () => {
  const cases: [string, Record<keyof typeof METHODS, boolean>][] = [
    ["server.eu.steppe", { region: true, membership: true, nodeAgents: true }],
    ["server.us.steppe", { region: true, membership: true, nodeAgents: false }],
    ["client.eu.steppe", { region: true, membership: false, nodeAgents: true }],
    ["client.us.steppe", { region: false, membership: false, nodeAgents: false }],
    ["worker.eu.steppe", { region: false, membership: false, nodeAgents: false }],
    ["cli.eu.steppe", { region: false, membership: false, nodeAgents: false }],
    ["localhost", { region: false, membership: false, nodeAgents: false }],
  ];

  it.each(cases)("admits %s only to the services that its role allows", async (name, expected) => {
    const server = await serveTls(await identity("server.eu.steppe"));
    const caller = await identity(name);
    for (const group of Object.keys(METHODS) as (keyof typeof METHODS)[]) {
      const outcome = await ask(server, caller, group);
      if (expected[group]) expect(outcome, group).toBeUndefined();
      else expect(outcome, group).toMatchObject(denied);
    }
  });

  it("names the required and the actual role when it denies a call", async () => {
    const server = await serveTls(await identity("server.eu.steppe"));

    expect(await ask(server, await identity("client.us.steppe"), "nodeAgents")).toMatchObject({
      message: "this call needs a certificate for client.eu.steppe; the caller's certificate has client.us.steppe",
    });
  });

  it("refuses a connection with another CA's certificate, or with none", async () => {
    const server = await serveTls(await identity("server.eu.steppe"));
    const foreign = await material("server.eu.steppe", stranger);

    expect(await ask(server, new TlsIdentity({ ...foreign, ca: authority.cert }))).toMatchObject(noConnection);
    expect(await ask(server, undefined)).toMatchObject(noConnection);
  });

  it("admits any certificate of its CA if verifyNames is off", async () => {
    const server = await serveTls(await identity("localhost", authority, { verifyNames: false }));

    expect(await ask(server, await identity("x", authority, { verifyNames: false }), "membership")).toBeUndefined();
  });

  it("closes a plaintext connection", async () => {
    const { port } = await serveTls(await identity("server.eu.steppe"));
    const answer = await new Promise<string>((resolve, reject) => {
      const socket = connectTcp(port, "127.0.0.1", () => socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
      let text = "";
      socket.on("data", (bytes) => {
        text += bytes.toString("latin1");
      });
      socket.on("error", reject);
      socket.on("close", () => resolve(text));
    });

    // A TLS alert at most, never an HTTP/2 frame.
    expect(answer.length).toBeLessThanOrEqual(7);
  });

  it("checks the caller's role for streams too", async () => {
    const server = await serveTls(await identity("server.eu.steppe"));
    const channels = createChannels({ clock, logger: silentLogger, tls: await identity("server.us.steppe") });
    cleanup.add(() => channels.close());
    const watch = grpcMethods(NodeAgentsDefinition).watchAllocations as GrpcMethod;
    const stream = channels.to(`127.0.0.1:${server.port}`, "eu").stream(watch, blank(watch), call().signal);

    await expect(stream[Symbol.asyncIterator]().next()).rejects.toMatchObject(denied);
  });
});

describe("a gRPC client with TLS", () => {
  it.each([
    ["server.eu.steppe", "eu", true],
    ["server.eu.nomad", "eu", true],
    ["server.us.steppe", "eu", false],
    ["client.eu.steppe", "eu", false],
    ["worker.eu.steppe", "eu", false],
    ["server.us.steppe", undefined, true],
    ["client.us.steppe", undefined, false],
  ])("checks the server name %s against region %s (accepted: %s)", async (name, region, talkedTo) => {
    const server = await serveTls(await identity(name));
    const channels = createChannels({ clock, logger: silentLogger, tls: await identity("server.eu.steppe") });
    cleanup.add(() => channels.close());
    const channel = channels.to(`127.0.0.1:${server.port}`, region);
    const asked = channel.unary(METHODS.region, blank(METHODS.region), call());

    if (!talkedTo) await expect(asked).rejects.toMatchObject(noConnection);
    else {
      await asked;
      expect(channel.names).toEqual(certificateNames(`DNS:${name}`));
    }
  });

  it("refuses a server with another CA's certificate, or without TLS", async () => {
    const foreign = await serveTls(await identity("server.eu.steppe", stranger));
    const plain = await createGrpcServer({ host: "127.0.0.1", port: 0, clock, logger: silentLogger }, {});
    cleanup.add(() => plain.close(0));
    const own = await identity("server.eu.steppe");

    expect(await ask(foreign, own)).toMatchObject(noConnection);
    expect(await ask(plain, own)).toMatchObject(noConnection);
  });
});

describe("certificates replaced while the process runs", () => {
  it("apply to new connections, and leave open connections working", async () => {
    const server = await identity("server.eu.steppe");
    const running = await serveTls(server);
    const old = createChannels({ clock, logger: silentLogger, tls: await identity("server.eu.steppe") });
    cleanup.add(() => old.close());
    const channel = old.to(`127.0.0.1:${running.port}`, "eu");
    await channel.unary(METHODS.region, blank(METHODS.region), call());
    server.replace(await material("server.eu.steppe", stranger));

    await channel.unary(METHODS.region, blank(METHODS.region), call());
    expect(await ask(running, await identity("server.eu.steppe"))).toMatchObject(noConnection);
    expect(await ask(running, await identity("server.eu.steppe", stranger))).toBeUndefined();
  });
});

describe("member gossip checks the sender's certificate", () => {
  async function euServer() {
    const directory = createDirectory({ self: member("eu-1.eu", "eu") });
    const channels = createChannels({ clock, logger: silentLogger });
    cleanup.add(() => channels.close());
    const { service } = createMemberGossip({ directory, channels, join: [], clock, random, logger: recordingLogger() });
    const sendMembers = (names: PeerCall["names"], ...members: ReturnType<typeof member>[]) =>
      service.exchange({ Members: members, Brief: false }, { ...(call() as Call), names });
    const known = () => directory.members(clock.monotonicMs()).map((it) => it.Name);
    return { sendMembers, known };
  }
  const us = [{ role: "server", region: "us" }] as const;

  it("a server of another region may report its own and third regions, but not the local region", async () => {
    const { sendMembers, known } = await euServer();
    await sendMembers(us, member("us-1.us", "us"), member("ap-1.ap", "ap"), member("eu-2.eu", "eu"));

    expect(known()).toEqual(["eu-1.eu", "ap-1.ap", "us-1.us"]);
  });

  it("the whole list is ignored if the sender claims a region that is not in its certificate", async () => {
    const { sendMembers, known } = await euServer();
    await sendMembers(us, member("eu-2.eu", "eu"), member("us-1.us", "us"));

    expect(known()).toEqual(["eu-1.eu"]);
  });

  it("a server of the local region is trusted, and so is any server without TLS", async () => {
    const { sendMembers, known } = await euServer();
    await sendMembers([{ role: "server", region: "eu" }], member("eu-2.eu", "eu"));
    await sendMembers(undefined, member("us-1.us", "us"), member("eu-3.eu", "eu"));

    expect(known()).toEqual(["eu-1.eu", "eu-2.eu", "eu-3.eu", "us-1.us"]);
  });
});

it("servers whose certificates have no role join each other if verifyNames is off", async () => {
  const tls = await identity("localhost", authority, { verifyNames: false });
  const start = async (region: string) => {
    const directory = createDirectory({ self: member(`1.${region}`, region) });
    const channels = createChannels({ clock, logger: silentLogger, tls });
    cleanup.add(() => channels.close());
    const gossip = createMemberGossip({ directory, channels, join: [], clock, random, logger: silentLogger });
    const server = await createGrpcServer(
      { host: "127.0.0.1", port: 0, region, tls, clock, logger: silentLogger },
      { membership: { ...gossip.service, held: () => expect.unreachable(), health: () => expect.unreachable() } },
    );
    cleanup.add(() => server.close(0));
    return { directory, gossip, address: `127.0.0.1:${server.port}` };
  };
  const [us, eu] = [await start("us"), await start("eu")];

  await us.gossip.join([eu.address]);

  for (const { directory } of [us, eu]) expect(directory.members(clock.monotonicMs())).toHaveLength(2);
});
