import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { FakeCluster } from "../run/testing/fake-cluster.ts";
import { Programs } from "./programs.ts";

test("a relayed connection carries more than its window, half-closes, and reports a refusal", async () => {
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const programs = new Programs(Object.assign(new FakeCluster(), { network: {} }));
  onTestFinished(() => programs.close());
  const sent = Buffer.alloc(2 ** 20, "steppe");

  const socket = await programs.connect("eu", "127.0.0.1", port);
  expect((await buffer(socket.end(sent))).equals(sent)).toBe(true);
  await once(server.close(), "close");
  await expect(programs.connect("eu", "127.0.0.1", port)).rejects.toThrow("ECONNREFUSED");
});
