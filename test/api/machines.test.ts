// The routes of machines and join tokens, on one in-process server. Every exchange is checked against the OpenAPI document.
import { type HttpAnswer, type JoinedRegion, openGuardedRegion, openJoinedRegion } from "@steppe/agent/internal";
import { parseToken } from "@steppe/machines";
import { HOUR } from "@steppe/model";
import { until } from "@steppe/runtime/internal";
import { afterAll, expect, test } from "vitest";
import { Contract } from "./openapi/contract.ts";
import type { Response } from "./openapi/proxy.ts";

const joined = await openJoinedRegion();
const contract = new Contract((await joined.call("GET", "/v1/openapi.json")).json);
afterAll(() => joined[Symbol.asyncDispose]());

async function succeed(...[method, url, body]: Parameters<JoinedRegion["call"]>): Promise<HttpAnswer["json"]> {
  const { status, text, json, headers } = await joined.call(method, url, body);
  expect({ status, text }).toMatchObject({ status: 200 });
  // An in-process region has no tracer.
  const traced = method === "GET" ? headers : { ...headers, "steppe-trace-id": "1".repeat(32) };
  const response = { status, headers: traced, chunks: [Buffer.from(text)] } as Response;
  const exchange = { method, url: new URL(url, "http://server"), body: JSON.stringify(body) ?? "", response };
  expect(contract.violationsOf(exchange)).toEqual([]);
  return json;
}

const listed = async (url: string, id: string) =>
  (await succeed("GET", url)).find(({ ID }: { ID: string }) => ID === id);

test("a token is shown once, listed without its secret or hash, and revoked", async () => {
  const { Token, Secret } = await succeed("PUT", "/v1/join-token", { Role: "node", TTL: "1h", Uses: 2 });
  expect(parseToken(Secret)).toMatchObject({ role: "node", Addresses: ["127.0.0.1:4647"] });
  expect(Token.ExpirationTime - Token.CreateTime).toBeCloseTo(HOUR, -4);
  const { CreateTime, ExpirationTime, ID } = Token;
  const shown = { ID, Role: "node", Region: "global", Status: "valid", Uses: 2, Used: 0, CreateTime, ExpirationTime };
  expect(await listed("/v1/join-tokens", ID)).toEqual(shown);
  for (const _ of ["first", "repeat"])
    expect((await succeed("DELETE", `/v1/join-token/${ID}`)).Token).toEqual({ ...shown, Status: "revoked" });
});

test("an operator's token has one use unless it is given any number", async () => {
  expect((await succeed("PUT", "/v1/join-token", { Role: "operator" })).Token.Uses).toBe(1);
  expect((await succeed("PUT", "/v1/join-token", { Role: "operator", Uses: 0 })).Token.Uses).toBe(0);
});

test.each([
  [{}, "server, node or operator"],
  [{ Role: "client" }, 'not "client"'],
  [{ Role: "node", TTL: "soon" }, 'invalid TTL: "soon"'],
  [{ Role: "node", TTL: 0 }, "must be positive"],
  [{ Role: "node", TTL: "100000h" }, "at most"],
  [{ Role: "node", Uses: -1 }, "Uses"],
])("no token is made for %j", async (body, text) => {
  const reply = await joined.call("PUT", "/v1/join-token", body);
  expect(reply).toMatchObject({ status: 400, text: expect.stringContaining(text) });
});

test("a removal revokes the machine's token, and can be repeated", async () => {
  const { Token } = await succeed("PUT", "/v1/join-token", { Role: "node" });
  const { ID } = joined.add({ Name: "web", TokenID: Token.ID });
  const removal = await succeed("DELETE", "/v1/machine/web");
  expect(removal).toMatchObject({ Machine: { ID }, RevokedTokenID: Token.ID });
  expect(removal.Machine.RemoveTime).toBeGreaterThan(0);
  expect(await succeed("DELETE", "/v1/machine/web.global")).toEqual(removal);
  expect(await listed("/v1/machines", ID)).toEqual(removal.Machine);
  expect(await listed("/v1/join-tokens", Token.ID)).toMatchObject({ Status: "revoked", Used: 1 });
});

test("a write names the servers that have not confirmed it, and a region's last server needs force", async () => {
  joined.add({ Name: "far", Region: "eu", Role: "server" });
  const making = succeed("PUT", "/v1/join-token", { Role: "node" });
  let hasEnded = false;
  void Promise.allSettled([making]).then(() => (hasEnded = true));
  await until("the wait for receipts has ended", async () => {
    await joined.receiptClock.advance(1000);
    return hasEnded;
  });
  expect((await making).Unconfirmed).toEqual(["far.eu"]);
  const refusal = { status: 400, text: expect.stringContaining("far.eu is the last server of region eu") };
  expect(await joined.call("DELETE", "/v1/machine/far")).toMatchObject(refusal);
  await succeed("DELETE", "/v1/machine/far?force=true");
});

test("a local management token cannot make a token for all regions", async () => {
  const { SecretID } = (await joined.call("PUT", "/v1/acl/token", { Type: "management" })).json;
  const reply = await joined.call("PUT", "/v1/join-token", { Role: "operator" }, { "X-Nomad-Token": SecretID });
  expect(reply).toMatchObject({ status: 403, text: expect.stringContaining("a global token is required") });
});

test("a server that was set up by hand lists no machines, and makes no tokens", async () => {
  const { region, as, management } = await openGuardedRegion();
  for (const path of ["/v1/machines", "/v1/join-tokens"])
    expect(await as(management, "GET", path)).toMatchObject({ status: 200, json: [] });
  const reply = await as(management, "PUT", "/v1/join-token", { Role: "node" }).finally(() => region.close());
  expect(reply).toMatchObject({ status: 400, text: expect.stringContaining("set up by hand") });
});
