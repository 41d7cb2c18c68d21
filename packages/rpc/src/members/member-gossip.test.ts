import { silentLogger } from "@steppe/model";
import { eventually, recordingLogger } from "@steppe/runtime/internal";
import { afterEach, describe, expect, it, vi } from "vitest";
import type { GrpcServer } from "../grpc-server.ts";
import { Cleanup, clock, connect, member, REFUSING_PORT, random, serve } from "../testing/world.ts";
import { createDirectory, type Directory } from "./directory.ts";
import { createMemberGossip, type MemberGossip } from "./member-gossip.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

interface Peer {
  readonly directory: Directory;
  readonly exchange: MemberGossip;
  readonly server: GrpcServer;
}

/** Far longer than any test, so members fail only through a failed connection, never a late heartbeat. */
const FAIL_AFTER_MS = 60_000;

/** A server with only the membership service, configured to join the server on `joinPort`. */
async function peer(region: string, joinPort?: number, logger = silentLogger): Promise<Peer> {
  const box: { exchange?: MemberGossip } = {};
  const membership = {
    exchange: (...given: Parameters<MemberGossip["service"]["exchange"]>) =>
      box.exchange?.service.exchange(...given) ?? Promise.reject(new Error("early")),
    held: () => Promise.reject(new Error("unexpected call")),
    health: () => Promise.reject(new Error("unexpected call")),
  };
  const server = await serve(cleanup, { membership });
  const self = member(`${region}-1.${region}`, region, { GrpcPort: server.port });
  const directory = createDirectory({ self, failAfterMs: FAIL_AFTER_MS });
  const join = joinPort === undefined ? [] : [`127.0.0.1:${joinPort}`];
  box.exchange = createMemberGossip({ directory, channels: connect(cleanup), join, clock, random, logger });
  return { directory, exchange: box.exchange, server };
}

const regionsOf = ({ directory }: Peer) => directory.regions(clock.monotonicMs());
const statusesOf = ({ directory }: Peer) =>
  Object.fromEntries(directory.members(clock.monotonicMs()).map((it) => [it.Region, it.Status]));

async function threeRegions(): Promise<[Peer, Peer, Peer]> {
  const us = await peer("us");
  const eu = await peer("eu", us.server.port);
  const ap = await peer("ap", us.server.port);
  return [us, eu, ap];
}

/** Runs `count` gossip rounds on every peer, in turn. */
async function rounds(peers: readonly Peer[], count: number): Promise<void> {
  for (let round = 0; round < count; round++) for (const { exchange } of peers) await exchange.round();
}

describe("member gossip", () => {
  it("seven regions all discover each other, although a round has only two exchanges", async () => {
    const first = await peer("r0");
    const peers = [first];
    for (let n = 1; n < 7; n++) peers.push(await peer(`r${n}`, first.server.port));
    await rounds(peers, 3);
    for (const it of peers) expect(regionsOf(it)).toHaveLength(7);

    const served = peers.slice(1).map(({ exchange }) => vi.spyOn(exchange.service, "exchange"));
    await first.exchange.round();
    const asked = served.flatMap(({ mock }) => mock.calls.map(([{ Members }]) => Members.length));
    const answers = await Promise.all(served.flatMap(({ mock }) => mock.results.map(({ value }) => value)));
    expect(asked.toSorted()).toEqual([7, 7]);
    expect(answers.map(({ Members }) => Members.length)).toEqual(asked);
  });

  it("three regions that join through one server know each other after two rounds", async () => {
    const peers = await threeRegions();
    await rounds(peers, 2);

    for (const it of peers) expect(regionsOf(it)).toEqual(["ap", "eu", "us"]);
  });

  it("a dead server is marked as failed in the other regions, which stay alive", async () => {
    const [us, eu, ap] = await threeRegions();
    await rounds([us, eu, ap], 2);
    await eu.server.close(0);
    await rounds([us, ap], 2);

    for (const it of [us, ap]) {
      expect(regionsOf(it)).toEqual(["ap", "us"]);
      expect(statusesOf(it)).toEqual({ us: "alive", ap: "alive", eu: "failed" });
    }
  });

  it("a suspect is alive again once it responds to an exchange", async () => {
    const [us, eu] = await threeRegions();
    await rounds([us, eu], 2);
    us.directory.suspect("eu-1.eu");
    expect(regionsOf(us)).toEqual(["us"]);
    await us.exchange.round();

    expect(regionsOf(us)).toEqual(["eu", "us"]);
  });

  it("a server that leaves is immediately marked as left in the other regions", async () => {
    const [us, eu, ap] = await threeRegions();
    await rounds([us, eu, ap], 2);
    await eu.exchange.leave();

    for (const it of [us, ap]) expect(statusesOf(it)).toMatchObject({ eu: "left" });
  });

  it("a join address that never responds is logged only once over several rounds", async () => {
    const logger = recordingLogger();
    const us = await peer("us", REFUSING_PORT, logger);
    await rounds([us], 4);

    expect(logger.lines.map((it) => it.message)).toEqual(["no response to the membership exchange"]);
  });

  it("a server's own join address is contacted only once", async () => {
    const us = await peer("us");
    const logger = recordingLogger();
    const join = [`127.0.0.1:${us.server.port}`];
    const channels = connect(cleanup);
    const again = createMemberGossip({ directory: us.directory, channels, join, clock, random, logger });
    await again.round();
    channels.close();
    await again.round();

    expect(logger.lines.map((it) => it.message)).toEqual(["membership exchange established"]);
  });

  it("a configured or requested join on Nomad's gossip port falls back to the gRPC port", async () => {
    const us = await peer("us");
    const channels = connect(cleanup);
    const real: Readonly<Record<string, string>> = {
      "us:4648": `127.0.0.1:${REFUSING_PORT}`,
      "us:4647": `127.0.0.1:${us.server.port}`,
      "none:4648": `127.0.0.1:${REFUSING_PORT}`,
      "none:5648": `127.0.0.1:${REFUSING_PORT}`,
      "none:4647": `127.0.0.1:${REFUSING_PORT}`,
    };
    const named = { ...channels, to: (address: string) => channels.to(real[address] ?? address, undefined) };
    const joined = (region: string, join: readonly string[]) => {
      const directory = createDirectory({ self: member(`${region}-1.${region}`, region), failAfterMs: FAIL_AFTER_MS });
      const exchange = createMemberGossip({ directory, channels: named, join, clock, random, logger: silentLogger });
      return { exchange, regions: () => directory.regions(clock.monotonicMs()) };
    };
    const eu = joined("eu", ["us:4648"]);
    await eu.exchange.round();
    expect(eu.regions()).toEqual(["eu", "us"]);
    const ap = joined("ap", []);
    expect(await ap.exchange.join(["us:4648", "none:4648"])).toEqual({
      joined: 1,
      error: "Failed to join none:4648: no response to the membership exchange",
    });
    expect((await ap.exchange.join(["none:5648"])).error).toContain("use its gRPC port (ports.rpc)");
    expect(ap.regions()).toEqual(expect.arrayContaining(["ap", "us"]));
  });

  it("run() gossips until its signal aborts", async () => {
    const us = await peer("us");
    const eu = await peer("eu", us.server.port);
    const stop = new AbortController();
    const running = eu.exchange.run(stop.signal);
    await eventually(() => expect(regionsOf(us)).toEqual(["eu", "us"]));
    stop.abort();

    await running;
  });
});
