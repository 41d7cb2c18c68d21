// Guards the one private method of grpc-js that is used (see `credentialsOf`), and its experimental resolver API.
import { once } from "node:events";
import type { Socket } from "node:net";
import { createStepClock, eventually, settle } from "@steppe/runtime/internal";
import { afterEach, expect, test, vi } from "vitest";
import manifest from "../package.json" with { type: "json" };
import { Channel } from "./channel.ts";
import { HostLookups } from "./host-lookups.ts";
import { Cleanup, connect, listenTcp } from "./testing/world.ts";
import { TlsIdentity } from "./tls-identity.ts";

const clock = createStepClock();
const cleanup = new Cleanup();
afterEach(() => cleanup.run());

test("grpc-js is pinned to an exact version", () => {
  expect(manifest.dependencies["@grpc/grpc-js"]).toMatch(/^\d+\.\d+\.\d+$/);
});

test.each([
  ["HTTP/2", undefined],
  ["TLS", new TlsIdentity({ ca: "", cert: "", key: "" })],
])("the socket is closed when the %s handshake times out", async (_, tls) => {
  const accepted = Promise.withResolvers<Socket>();
  const port = await listenTcp(cleanup, accepted.resolve);
  const channel = new Channel({ address: `127.0.0.1:${port}`, region: undefined }, clock, tls, new HostLookups(clock));
  cleanup.add(() => channel.close());
  channel.warm();
  const socket = await accepted.promise;
  await once(socket, "data");

  channel.tick(2_000, 0);
  expect(channel.state).toBe("down");
  channel.tick(12_000, 0);

  await new Promise((resolve) => socket.once("close", resolve));
  expect(channel.state).toBe("down");
});

test("a lookup that outlasts the connect timeout serves the next attempt", async () => {
  const accepted = Promise.withResolvers<Socket>();
  const port = await listenTcp(cleanup, accepted.resolve);
  const answer = Promise.withResolvers<string[]>();
  const lookUp = vi.fn(() => answer.promise);
  const clock = createStepClock();
  const destination = { address: `eu.invalid:${port}`, region: undefined };
  const channel = new Channel(destination, clock, undefined, new HostLookups(clock, lookUp));
  cleanup.add(() => channel.close());
  channel.warm();
  await eventually(() => expect(lookUp).toHaveBeenCalled());
  channel.tick(2_000, 0);
  await eventually(() => expect(channel.state).toBe("down"));
  await clock.advance(2_000);

  channel.warm();
  await settle();
  answer.resolve(["127.0.0.1"]);

  await accepted.promise;
  expect(lookUp.mock.calls).toEqual([["eu.invalid"]]);
});

test("a name that does not exist fails the attempt without a timeout", async () => {
  const lookups = new HostLookups(clock, () => Promise.reject(new Error("ENOTFOUND")));
  const channel = new Channel({ address: "eu.invalid:4647", region: undefined }, clock, undefined, lookups);
  cleanup.add(() => channel.close());
  channel.warm();
  await eventually(() => expect(channel.state).toBe("down"));
});

test("a pool has a timer only while a channel is in use, and each use gets its timeout", async () => {
  const clock = createStepClock();
  const channel = connect(cleanup, clock).to(`127.0.0.1:${await listenTcp(cleanup, () => undefined)}`, undefined);
  for (let use = 0; use < 2; use++) {
    expect(clock.pending()).toBe(0);
    channel.warm();
    await clock.advance(1_700);
    expect(channel.state).toBe("down");
    await clock.advance(20_000);
  }
});
