// Permissions may change while a stream is open.

import { openGuardedRegion } from "@steppe/agent/internal";
import { mockJob } from "@steppe/model/internal";
import { AclObjects, ChangeAcl, EventStreamRequest, RegisterJob } from "@steppe/proto";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";

async function world(rules = 'namespace "default" { policy = "read" }') {
  const guarded = await openGuardedRegion();
  const { region } = guarded;
  const closing = new AbortController();
  onTestFinished(async () => {
    closing.abort();
    await region.close();
  });
  const secret = await guarded.tokenFor("reader", rules);
  /** Opens a stream, and returns a function that reads its next batch of events. */
  const follow = async (Name: string, AuthToken = secret) => {
    const request = EventStreamRequest.create({
      Query: { AuthToken, Namespace: "*" },
      Topics: [{ Name, Key: "*" }],
      FromNow: true,
    });
    const batches = region.services.events
      .stream(request, { signal: closing.signal, timeoutMs: DEADLINE_MS })
      [Symbol.asyncIterator]();
    await batches.next();
    return async () => (await batches.next()).value.Events;
  };
  const register = (ID: string, Namespace = "default") =>
    region.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: mockJob({ ID, Namespace }) } });
  return { ...guarded, token: region.replica.view.acl.tokenOfSecret.get(secret), follow, register };
}

test("an idle stream ends when its token is deleted", async () => {
  const { follow, as, management, token } = await world();
  const next = await follow("Job");
  const ended = expect(next()).rejects.toThrow("ACL token not found: Permission denied");
  await as(management, "DELETE", `/v1/acl/token/${token?.AccessorID}`);
  await ended;
});

test("a stream ends when its token has expired", async () => {
  const { follow, region, token } = await world();
  const next = await follow("Job");
  const Put = AclObjects.create({ Tokens: [{ ...token, ExpirationTime: region.writer.wallNs() + 1e8 }] });
  await region.run({ $case: "ChangeAcl", value: ChangeAcl.create({ Put }) });
  await expect(next()).rejects.toThrow("ACL token expired");
});

test("a stream delivers no more events once its policy loses the permission", async () => {
  const { follow, put, register } = await world();
  const next = await follow("Job");
  await put("/v1/acl/policy/reader", { Name: "reader", Rules: 'node { policy = "read" }' });
  await register("after");
  await expect(next()).rejects.toThrow('missing read-job in namespace "default"');
});

test("a stream omits an unreadable namespace that is created after it opened", async () => {
  const { follow, put, register } = await world();
  const next = await follow("Job");
  await put("/v1/namespace/later", { Name: "later" });
  await register("hidden", "later");
  await register("seen");
  expect(await next()).toMatchObject([{ Key: "seen" }]);
});

test("variable events are filtered by path, and omit the items", async () => {
  const { follow, put, as, management } = await world(
    'namespace "*" { variables { path "a/*" { capabilities = ["list"] } } }',
  );
  const next = await follow("Variable");
  for (const path of ["b/1", "a/1"]) await put(`/v1/var/${path}`, { Items: { password: "swordfish" } });
  await as(management, "DELETE", "/v1/var/a/1");
  const payloads = [...(await next()), ...(await next())].map(({ Payload }) => JSON.parse(Payload));
  expect(payloads).toMatchObject([false, true].map((Deleted) => ({ Metadata: { Path: "a/1" }, Deleted })));
  expect(JSON.stringify(payloads)).not.toContain("swordfish");
});

test("token events require a management token, and omit the secrets", async () => {
  const { follow, put, as, management } = await world();
  await expect(follow("ACLToken")).rejects.toThrow("a management token is needed");
  const next = await follow("ACLToken", management);
  const { AccessorID: Key, SecretID } = (await put("/v1/acl/token", { Type: "management" })).json;
  await as(management, "DELETE", `/v1/acl/token/${Key}`);
  const events = [...(await next()), ...(await next())];
  expect(events).toMatchObject(["ACLTokenUpserted", "ACLTokenDeleted"].map((Type) => ({ Type, Key })));
  expect(JSON.stringify(events)).not.toContain(SecretID);
});
