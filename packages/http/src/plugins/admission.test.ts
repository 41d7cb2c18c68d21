// These tests use real connections, because admission also depends on the local address that the client connected to.
import { type IncomingMessage, request } from "node:http";
import { request as secureRequest } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { JobListResponse } from "@steppe/proto";
import { TlsIdentity } from "@steppe/rpc";
import { createAuthority } from "@steppe/runtime/certificates";
import { expect, onTestFinished, test } from "vitest";
import { NO_AGENT } from "../internal.ts";
import { buildMetricsApp } from "../metrics-app.ts";
import type { HttpOptions } from "../options.ts";
import { createWorld, META, REGISTERED } from "../testing/world.ts";
import { checkHost } from "./admission.ts";

const PAGE = "http://page.example";
const answers = {
  jobs: {
    list: async () => JobListResponse.create({ Meta: META }),
    deregister: async () => REGISTERED,
  },
};

async function ask(
  method: string,
  path: string,
  headers: Record<string, string>,
  options: HttpOptions = {},
): Promise<{ status: number; body: string; asked: number }> {
  const { app, calls } = createWorld({ answers, ...options });
  onTestFinished(() => app.close());
  await app.listen({ host: "127.0.0.1", port: 0 });
  const { port } = app.server.address() as AddressInfo;
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, method, path, headers }, async (response) => {
      resolve({ status: response.statusCode ?? 0, body: await text(response), asked: calls.length });
    });
    sent.once("error", reject).end();
  });
}

const cors = (...allowedOrigins: string[]): HttpOptions => ({
  cors: { allowedOrigins, allowedHeaders: [], allowCredentials: false, maxAgeMs: 0 },
});

test.each<[what: string, headers: Record<string, string>, options: HttpOptions]>([
  ["without an origin, as from the CLI", {}, {}],
  ["from the agent's own page", { Host: "localhost:4646", Origin: "http://localhost:4646" }, {}],
  ["from its own page, as the browser says", { Origin: "https://proxy.example", "Sec-Fetch-Site": "same-origin" }, {}],
  ["from an origin that cors allows", { Origin: PAGE, "Sec-Fetch-Site": "cross-site" }, cors(PAGE)],
  ["where cors allows all", { Origin: PAGE }, cors("*")],
  [
    "where a fixed response header allows all origins",
    { Origin: PAGE },
    { responseHeaders: { "access-control-allow-origin": "*" } },
  ],
])("serves a write %s", async (_, headers, options) => {
  expect(await ask("DELETE", "/v1/job/web", headers, options)).toMatchObject({ status: 200, asked: 1 });
});

test.each<[what: string, headers: Record<string, string>, options: HttpOptions]>([
  ["from a page of another origin", { Origin: PAGE }, {}],
  ["from the null origin", { Origin: "null" }, {}],
  ["from another port of this machine", { Host: "localhost:4646", Origin: "http://localhost:3000" }, {}],
  ["from another site, without its origin", { "Sec-Fetch-Site": "cross-site" }, {}],
  ["from an origin that cors does not name", { Origin: PAGE }, cors("http://other.example")],
])("refuses a write %s", async (_, headers, options) => {
  const reply = await ask("DELETE", "/v1/job/web", headers, options);
  expect(reply).toMatchObject({ status: 403, body: expect.stringContaining("cors.allowed_origins"), asked: 0 });
  // On this route, a GET is a write too.
  expect(await ask("GET", "/v1/client/gc", headers, options)).toMatchObject({ status: 403, asked: 0 });
});

test("a cross-origin read is served, because the browser withholds the response from the page", async () => {
  expect(await ask("GET", "/v1/jobs", { Origin: PAGE, "Sec-Fetch-Site": "cross-site" })).toMatchObject({ status: 200 });
});

test("an unknown Host header is refused on loopback, even for reads", async () => {
  const own = { hostNames: ["steppe.internal"] };
  for (const Host of ["page.example", "page.example:4646", "localhost.page.example"]) {
    const reply = await ask("GET", "/v1/jobs", { Host, Origin: `http://${Host}` }, own);
    expect(reply).toMatchObject({ status: 403, body: expect.stringContaining("http_host_names"), asked: 0 });
  }
  for (const Host of ["127.0.0.1:4646", "[::1]:4646", "localhost", "LOCALHOST:1", "steppe.internal:4646", ""]) {
    expect(await ask("GET", "/v1/jobs", { Host }, own)).toMatchObject({ status: 200 });
  }
});

test.each([
  ["10.0.0.1", false, true],
  ["10.0.0.1", true, false],
  // A page must not bootstrap ACLs.
  ["::1", true, true],
  // The Task API's socket.
  [undefined, false, false],
])("at the address %s, with ACLs %s, an unknown Host is refused: %s", (localAddress, hasAcls, isRefused) => {
  const message = { headers: { host: "page.example" }, socket: { localAddress } } as IncomingMessage;
  const check = expect(() => checkHost(message, [], hasAcls));
  (isRefused ? check : check.not).toThrow("http_host_names");
});

test("over HTTPS, the names in the agent's certificate are its own", async () => {
  const authority = await createAuthority("authority", 1);
  const signed = await authority.sign({ commonName: "a", dnsNames: ["eu.steppe.example"], ipAddresses: [], days: 1 });
  const identity = new TlsIdentity({ ca: authority.cert, ...signed });
  const { app } = createWorld({ tls: { identity, verifyClient: false } });
  onTestFinished(() => app.close());
  const url = `${await app.listen({ host: "127.0.0.1", port: 0 })}/v1/regions`;
  const trust = { ca: authority.cert, servername: "eu.steppe.example" };
  const statusFor = (Host: string) =>
    new Promise((resolve) =>
      secureRequest(url, { ...trust, headers: { Host } }, (it) => resolve(it.resume().statusCode)).end(),
    );
  expect([await statusFor("eu.steppe.example:4646"), await statusFor("page.example")]).toEqual([200, 403]);
});

test("a worker's metrics port checks Host too", async () => {
  const app = buildMetricsApp(async () => NO_AGENT.metrics(), { tls: undefined, hostNames: ["w1"], hasAcls: false });
  onTestFinished(() => app.close());
  const url = `${await app.listen({ host: "127.0.0.1", port: 0 })}/v1/metrics`;
  const statusFor = (Host: string) =>
    new Promise((resolve) => request(url, { headers: { Host } }, (it) => resolve(it.resume().statusCode)).end());
  expect([await statusFor("w1:4646"), await statusFor("page.example")]).toEqual([200, 403]);
});
