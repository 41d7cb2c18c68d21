import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { AclAuthMethodConfig } from "@steppe/proto";
import { createAuthority } from "@steppe/runtime/certificates";
import { expect, onTestFinished, test } from "vitest";
import { openidProvider } from "./providers.ts";

test("a provider behind TLS is trusted by its auth method's CA alone, and may not redirect to plain HTTP", async () => {
  const [own, other] = await Promise.all([createAuthority("own", 1), createAuthority("other", 1)]);
  const signed = await own.sign({ commonName: "provider", dnsNames: [], ipAddresses: ["127.0.0.1"], days: 1 });
  const server = createServer(signed, ({ url = "" }, response) => {
    if (url.startsWith("/moved")) response.writeHead(302, { Location: issuer.replace("https", "http") }).end();
    else response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify({ issuer }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const discover = (DiscoveryCaPem: string[], OIDCDiscoveryURL = issuer) =>
    openidProvider(AclAuthMethodConfig.create({ OIDCDiscoveryURL, DiscoveryCaPem }));

  await expect(discover([])).rejects.toThrow(/certificate/);
  expect((await discover([own.cert])).serverMetadata().issuer).toBe(issuer);
  await expect(discover([other.cert])).rejects.toThrow(/certificate/);
  await expect(discover([])).rejects.toThrow(/certificate/);
  await expect(discover([own.cert], `${issuer}/moved`)).rejects.toThrow(/refused a redirect from HTTPS/);
});
