// `steppe login` through a browser. The test plays both the identity provider and the browser.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { freePort } from "@steppe/log/internal";
import { exportJWK, generateKeyPair, SignJWT } from "jose";
import { expect, onTestFinished, test } from "vitest";
import { call } from "../support/api.ts";
import { startAgent } from "../support/steppe.ts";

/** Starts an OIDC provider that authenticates every visitor as "ann". */
async function startProvider(): Promise<string> {
  const { publicKey, privateKey } = await generateKeyPair("RS256");
  const server = createServer(async (request, reply) => {
    const { pathname, searchParams } = new URL(request.url ?? "/", issuer);
    if (pathname === "/authorize") {
      const back = new URL(searchParams.get("redirect_uri") ?? "");
      // The authorization code is the nonce, so that /token can put the nonce into the ID token.
      back.searchParams.set("code", searchParams.get("nonce") ?? "");
      back.searchParams.set("state", searchParams.get("state") ?? "");
      return void reply.writeHead(302, { Location: back.href }).end();
    }
    const form = new URLSearchParams((await request.toArray()).join(""));
    const claims = { iss: issuer, aud: "steppe", sub: "ann", nonce: form.get("code") };
    const signed = () =>
      new SignJWT(claims).setProtectedHeader({ alg: "RS256" }).setIssuedAt().setExpirationTime("5m").sign(privateKey);
    const answers: Readonly<Record<string, () => Promise<object>>> = {
      "/jwks": async () => ({ keys: [{ ...(await exportJWK(publicKey)), alg: "RS256", use: "sig" }] }),
      "/token": async () => ({ access_token: "a", token_type: "Bearer", id_token: await signed() }),
    };
    const about = {
      issuer,
      jwks_uri: `${issuer}/jwks`,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
    };
    const answer = await (answers[pathname]?.() ?? about);
    reply.setHeader("Content-Type", "application/json").end(JSON.stringify(answer));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return issuer;
}

test("steppe login with an OIDC method waits for the browser's callback, and prints the token", async () => {
  const [issuer, port] = await Promise.all([startProvider(), freePort()]);
  const agent = await startAgent("-dev", "-config", join(import.meta.dirname, "files/access.hcl"));
  onTestFinished(() => agent.process.stop());
  const { body: first } = await call("PUT", `${agent.http}/v1/acl/bootstrap`);
  const write = async (path: string, body: object) => {
    const headers = { "X-Nomad-Token": first.SecretID };
    expect(await call("PUT", `${agent.http}/v1/acl/${path}`, body, { headers })).toMatchObject({ status: 200 });
  };
  const AllowedRedirectURIs = [`http://127.0.0.1:${port}/oidc/callback`];
  const Config = { OIDCDiscoveryURL: issuer, OIDCClientID: "steppe", AllowedRedirectURIs };
  const method = { Name: "sso", Type: "OIDC", TokenLocality: "local", MaxTokenTTL: "1h", Default: true, Config };
  await write("auth-method", method);
  await write("binding-rule", { AuthMethod: "sso", BindType: "management" });

  const [command = "", ...args] = await steppeCommand();
  const address = ["-address", agent.http, "-oidc-callback-addr", `127.0.0.1:${port}`];
  const printed = Promise.withResolvers<string>();
  const login = execFile(command, [...args, "login", ...address], (error, stdout) =>
    error === null ? printed.resolve(stdout) : printed.reject(error),
  );
  let asked = "";
  login.stderr?.on("data", (text) => {
    asked += text;
    const [url] = /http\S+(?=\n)/.exec(asked) ?? [];
    if (url === undefined) return;
    asked = "";
    fetch(url).then((page) => page.text(), printed.reject);
  });
  expect(await printed.promise).toMatch(/^Successfully logged in via OIDC and sso\n[\s\S]*\nName += OIDC-sso\n/);
});
