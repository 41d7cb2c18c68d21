// Region eu forwards ACL writes to the authoritative region, and replicates only when the test says so.
import { openGuardedRegion, openHttpRegion } from "@steppe/agent/internal";
import { planReplication, replicate } from "@steppe/federation";
import { AclWriteRequest } from "@steppe/proto";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { exportSPKI, generateKeyPair, SignJWT } from "jose";
import { afterAll, expect, test } from "vitest";

const { region: us, management } = await openGuardedRegion();
const eu = await openHttpRegion({ acl: true, name: "eu", others: new Map([["global", us.services]]) });
Object.assign(eu.config.acl, { authoritativeRegion: "global", replicationToken: management });
afterAll(() => Promise.all([us.close(), eu.close()]));

const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
const parts = { config: eu.config.acl, region: "eu", view: eu.replica.view, route: () => us.services };
const synchronize = async () => replicate(await planReplication(parts, call), eu.run);
await synchronize();

const ask = (method: "GET" | "PUT" | "DELETE", path: string, body?: object) =>
  eu.call(method, `/v1/acl/${path}`, body, { "X-Nomad-Token": management });

/** Writes through eu, and checks that the response waits for the replication. */
async function write(method: "PUT" | "DELETE", path: string, body?: object) {
  const { index } = us.replica.view;
  let isAcknowledged = false;
  const written = ask(method, path, body).finally(() => {
    isAcknowledged = true;
  });
  await until("the write is applied", () => isAcknowledged || us.replica.view.index > index);
  // A whole request to the same region, which began later.
  await ask("GET", "policies?region=global");
  const isEarly = isAcknowledged;
  await synchronize();
  const { json, status, text } = await written;
  expect({ status, isEarly }, `${method} ${path}: ${text}`).toEqual({ status: 200, isEarly: false });
  return json;
}

const keys = await generateKeyPair("ES256");
const Config = { JWTValidationPubKeys: [await exportSPKI(keys.publicKey)], SigningAlgs: ["ES256"] };
const METHOD = { Name: "ci", Type: "JWT", TokenLocality: "global", MaxTokenTTL: "1h", Config };

test("each kind of ACL object, a login and each deletion is replicated before it is acknowledged", async () => {
  await write("PUT", "policy/readers", { Name: "readers" });
  const role = await write("PUT", "role", { Name: "staff", Policies: [{ Name: "readers" }] });
  const token = await write("PUT", "token", { Type: "management", Global: true });
  await write("PUT", "auth-method", METHOD);
  const rule = await write("PUT", "binding-rule", { AuthMethod: "ci", BindType: "management" });
  const LoginToken = await new SignJWT({})
    .setProtectedHeader({ alg: "ES256" })
    .setIssuedAt()
    .setNotBefore("-1m")
    .setExpirationTime("1h")
    .sign(keys.privateKey);
  await write("PUT", "login", { AuthMethodName: "ci", LoginToken });
  const paths = [
    `token/${token.AccessorID}`,
    `binding-rule/${rule.ID}`,
    "auth-method/ci",
    `role/${role.ID}`,
    "policy/readers",
  ];
  for (const path of paths) await write("DELETE", path);
});

test("a write that is not replicated in time fails, and says where it took effect", async () => {
  const request = AclWriteRequest.create({ Put: { Policies: [{ Name: "late" }] }, Write: { AuthToken: management } });
  await expect(eu.services.acl.write(request, { ...call, timeoutMs: 200 })).rejects.toMatchObject({
    code: "timeout",
    message: expect.stringContaining("took effect in region global"),
  });
});
