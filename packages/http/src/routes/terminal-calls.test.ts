import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { SteppeError } from "@steppe/model";
import { expect, onTestFinished, test } from "vitest";
import type { HttpOptions } from "../options.ts";
import { createWorld } from "../testing/world.ts";

const EXEC = "/v1/client/allocation/00000000-0000-4000-8000-000000000001/exec?task=t&command=%5B%22x%22%5D";
const OTHER = "https://page.example";

/** Requests a websocket as a browser does. Resolves with the status and body; 101 means that it was upgraded. */
async function ask(path: string, origin: string | undefined, options: HttpOptions = {}): Promise<[number, string]> {
  const { app } = createWorld(options);
  onTestFinished(() => app.close());
  await app.listen({ host: "127.0.0.1", port: 0 });
  const { port } = app.server.address() as AddressInfo;
  const asked = { Connection: "Upgrade", Upgrade: "websocket", "Sec-WebSocket-Version": "13" };
  const headers = {
    ...asked,
    "Sec-WebSocket-Key": Buffer.alloc(16).toString("base64"),
    ...(origin && { Origin: origin }),
  };
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, path, headers });
    sent.once("upgrade", (response, socket) => {
      socket.destroy();
      resolve([response.statusCode ?? 0, ""]);
    });
    sent.once("response", async (response: IncomingMessage) =>
      resolve([response.statusCode ?? 0, await text(response)]),
    );
    sent.once("error", reject);
    sent.end();
  });
}

const REFUSED = "failed to upgrade connection: websocket: request origin not allowed by Upgrader.CheckOrigin";
const allowing = (...allowedOrigins: string[]): HttpOptions => ({
  cors: { allowedOrigins, allowedHeaders: [], allowCredentials: false, maxAgeMs: 0 },
});

test.each<[what: string, origin: string | undefined, options: HttpOptions, status: number, text: string]>([
  ["without an origin, as from the CLI", undefined, {}, 101, ""],
  ["from a page of another origin", OTHER, {}, 403, REFUSED],
  ["from the null origin", "null", {}, 403, REFUSED],
  ["from a page of an origin that is allowed", OTHER, allowing(OTHER), 101, ""],
  ["from any page, if all origins are allowed", OTHER, allowing("*"), 101, ""],
  ["from a page of an unlisted origin", OTHER, allowing("https://other.example"), 403, REFUSED],
])("the origin check decides on a websocket %s", async (_, origin, options, status, body) => {
  expect(await ask(EXEC, origin, options)).toEqual([status, body]);
  expect(await ask("/v1/job/a%2Fb/action?action=x&task=t", origin, options)).toEqual([status, body]);
});

test("a websocket request for a path that serves none returns 404", async () => {
  for (const path of ["/v1/jobs", "/v1/job/action", "/v1/job//action", "/v1/job/%zz/action", "/"]) {
    expect(await ask(path, undefined)).toEqual([404, ""]);
  }
});

test("a long error is cut between two characters, so that the client can read the close reason", async () => {
  const open = () => {
    throw new SteppeError("invalid", `x${"€".repeat(50)}`);
  };
  const { app } = createWorld({ answers: { clientCalls: { open } } });
  onTestFinished(() => app.close());
  const address = await app.listen({ host: "127.0.0.1", port: 0 });
  const [closed] = await once(new WebSocket(`${address}${EXEC}`), "close");
  expect([closed.code, closed.reason]).toEqual([4400, `x${"€".repeat(39)}`]);
});
