import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { upgradeOptions } from "./upgrade-options.ts";

// The release tests also run a real Node 24.0.
test.each(["24.0.2", "24.9.0"])("with the options for Node %s, only websockets are upgraded", async (version) => {
  const server = createServer(upgradeOptions(version), (incoming, response) => incoming.pipe(response));
  server.on("upgrade", (_, socket) => socket.end("HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nupgraded"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const offer = async (Upgrade: string, body: string) => {
    const { port } = server.address() as AddressInfo;
    const headers = { Connection: "Upgrade", Upgrade };
    const sent = request({ host: "127.0.0.1", port, method: "PUT", headers, agent: false }).end(body);
    return await text((await once(sent, "response"))[0] as IncomingMessage);
  };

  expect(await offer("h2c", "the body")).toBe("the body");
  expect(await offer("WebSocket", "")).toBe("upgraded");
});
