// Who may bootstrap. `test/servers/other-machine.gate.test.ts` has the paths through a node agent and over gRPC.
import { once } from "node:events";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { openHttpRegion } from "@steppe/agent/internal";
import { afterAll, expect, test } from "vitest";

const region = await openHttpRegion({ acl: true });
afterAll(() => region.close());

type Caller = { remoteAddress?: string; payload?: object; headers?: Record<string, string> };

const bootstrap = (options: Caller) => region.app.inject({ method: "PUT", url: "/v1/acl/bootstrap", ...options });
const FAR = { remoteAddress: "192.0.2.7" };

test.each<[string, Caller]>([
  ["another machine", FAR],
  ["another machine, with a secret of its own", { ...FAR, payload: { BootstrapSecret: crypto.randomUUID() } }],
  ["another machine, which claims to need no secret", { ...FAR, payload: { NeedsSecret: false } }],
  ["a reverse proxy on this machine", { headers: { "X-Forwarded-For": "192.0.2.7" } }],
])("a bootstrap from %s is denied", async (_, options) => {
  const { statusCode, body } = await bootstrap(options);
  expect([statusCode, body]).toEqual([403, expect.stringContaining("acl.bootstrap_secret")]);
});

test("a bootstrap on a Unix socket, as a task has one, is denied", async () => {
  const socketPath = join(tmpdir(), `steppe-${process.pid}.sock`);
  await region.app.listen({ path: socketPath });
  const sent = request({ socketPath, method: "PUT", path: "/v1/acl/bootstrap", headers: { Host: "any" } }).end();
  const [response] = await once(sent, "response");
  expect([response.statusCode, await text(response)]).toEqual([403, expect.stringContaining("acl.bootstrap_secret")]);
});

test("after a bootstrap from loopback, another machine gets Nomad's error", async () => {
  expect((await bootstrap({ remoteAddress: "::ffff:127.0.0.1" })).statusCode).toBe(200);
  const { statusCode, body } = await bootstrap(FAR);
  expect([statusCode, body]).toEqual([400, expect.stringMatching(/^ACL bootstrap already done \(reset index: \d+\)$/)]);
});
