import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, openAuthority } from "@steppe/runtime/certificates";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { Engine } from "./engine.ts";
import { compileDockerOptions } from "./plugin-options.ts";
import { credentialsFor } from "./registry-auth.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-engine-"));
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ["1.12", "1.41", "/v1.41"],
  ["1.24", "1.52", "/v1.44"],
  ["1.45", "1.55", "/v1.45"],
])(
  "an engine with the API %s to %s is called as %s, over TLS with DOCKER_CERT_PATH",
  async (MinAPIVersion, ApiVersion, prefix) => {
    const ca = await createAuthority("engines", 1);
    const signed = await (await openAuthority(ca.cert, ca.key)).sign({
      commonName: "engine",
      dnsNames: [],
      ipAddresses: ["127.0.0.1"],
      days: 1,
    });
    for (const [name, text] of Object.entries({ ca: ca.cert, ...signed }))
      writeFileSync(join(folder, `${name}.pem`), text);
    const paths: unknown[] = [];
    const server = createServer({ ...signed, ca: ca.cert, requestCert: true }, ({ url }, response) => {
      paths.push(url);
      response.end(JSON.stringify({ Version: "1", MinAPIVersion, ApiVersion }));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => server.close().closeAllConnections());
    const DOCKER_HOST = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { endpoint, tls } = compileDockerOptions({}, { DOCKER_HOST, DOCKER_CERT_PATH: folder });
    await new Engine(endpoint, tls).ping();
    expect(paths).toEqual(["/version", `${prefix}/_ping`]);
  },
);

test("a registry's identity token is sent in place of a password", async () => {
  const config = join(folder, "config.json");
  writeFileSync(config, JSON.stringify({ auths: { "images.test": { auth: btoa("ann:"), identitytoken: "t" } } }));
  const found = await credentialsFor("images.test/app", {}, compileDockerOptions({ auth: { config } }));
  expect(found).toMatchObject({ username: "ann", identitytoken: "t" });
});
