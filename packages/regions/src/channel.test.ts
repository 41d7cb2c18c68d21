// Guards the one private method of grpc-js that is used: see `credentialsOf`.
import { once } from "node:events";
import type { Socket } from "node:net";
import { createStepClock } from "@steppe/runtime/internal";
import { afterEach, expect, test } from "vitest";
import manifest from "../package.json" with { type: "json" };
import { Channel } from "./channel.ts";
import { Cleanup, listenTcp } from "./testing/world.ts";
import { TlsIdentity } from "./tls-identity.ts";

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
  const channel = new Channel({ address: `127.0.0.1:${port}`, region: undefined }, createStepClock(), tls);
  cleanup.add(() => channel.close());
  channel.warm();
  const socket = await accepted.promise;
  await once(socket, "data");

  channel.tick(2_000, 0);

  await new Promise((resolve) => socket.once("close", resolve));
  expect(channel.state).toBe("down");
});
