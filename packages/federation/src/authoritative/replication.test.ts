// Two regions in this process, replicated step by step. Recovery on real processes is tested in test/regions.

import { type GuardedRegion, type HttpRegion, openGuardedRegion, openHttpRegion } from "@steppe/agent/internal";
import { silentLogger } from "@steppe/model";
import { createStepClock, eventually, seededRandom } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { checkBootstrap } from "./bootstrap.ts";
import { runAclDuties } from "./duties.ts";
import { planReplication, type ReplicationPlan, replicate } from "./replication.ts";

let source: GuardedRegion;
let copy: HttpRegion;

beforeEach(async () => {
  source = await openGuardedRegion();
  copy = await openHttpRegion({ acl: true });
});
afterEach(() => Promise.all([source.region.close(), copy.close()]));

function plan(from: HttpRegion, to: HttpRegion, replicationToken = source.management): Promise<ReplicationPlan> {
  const config = { ...to.config.acl, replicationToken };
  const parts = { config, region: "eu", view: to.replica.view, route: () => from.services };
  return planReplication(parts, { signal: new AbortController().signal, timeoutMs: 5_000 });
}

const synchronize = async () => replicate(await plan(source.region, copy), copy.run);

test("before there are revisions, a rebuilt region is recognized by its tokens", async ({ onTestFinished }) => {
  // An earlier release replicated the tokens, and had no revisions.
  await replicate(await plan(source.region, copy), async (kind) => {
    if (kind.$case !== "ChangeAcl" || !kind.value.Put?.Revisions.length) await copy.run(kind);
  });
  await source.put("/v1/acl/policy/new", { Name: "new" });
  expect([copy.replica.view.acl.tokens.size, copy.replica.view.acl.revisions.size]).toEqual([1, 0]);
  expect(await plan(source.region, copy)).toMatchObject({ losesWrites: false });
  const rebuilt = await openGuardedRegion();
  onTestFinished(() => rebuilt.region.close());
  expect(await plan(rebuilt.region, copy, rebuilt.management)).toMatchObject({ losesWrites: true });
});

test.each(["acl/policy", "namespace", "node/pool"])(
  "a promoted region that missed one %s is not replicated from",
  async (kind) => {
    await source.put(`/v1/${kind}/seen`, { Name: "seen" });
    await synchronize();
    await source.put(`/v1/${kind}/missed`, { Name: "missed" });
    expect(await plan(source.region, copy)).toMatchObject({ losesWrites: false });
    expect(await plan(copy, source.region)).toMatchObject({ losesWrites: true });
  },
);

test("recreating a token under its accessor ID invalidates the old secret in the replicating region", async () => {
  const [AccessorID, old, fresh] = [1, 2, 3].map((n) => `00000000-0000-4000-8000-00000000000${n}`);
  const token = { AccessorID, Type: "client", Global: true, Policies: ["any"] };
  await source.put("/v1/acl/token", { ...token, SecretID: old });
  await synchronize();
  await source.as(source.management, "DELETE", `/v1/acl/token/${AccessorID}`);
  await source.put("/v1/acl/token", { ...token, SecretID: fresh });
  await synchronize();
  expect([...copy.replica.view.acl.tokenOfSecret.keys()]).toEqual([source.management, fresh]);
});

test("a replication token restricts the bootstrap only where another region accepts it", async () => {
  const call = { signal: new AbortController().signal, timeoutMs: 5_000 };
  const others = [source.region.services];
  const bootstrap = (replicationToken: string, secret: string) =>
    checkBootstrap(
      copy.replica.view.acl,
      { replicationToken, others },
      { secret, needsSecret: false, resetIndex: 0 },
      call,
    );
  await expect(bootstrap("00000000-0000-4000-8000-000000000001", "")).resolves.toBeUndefined();
  await expect(bootstrap(source.management, "")).rejects.toThrow("replication_token");
  await expect(bootstrap(source.management, source.management)).resolves.toBeUndefined();
});

test("a caller that needs the secret must know it, also after an operator has reset the bootstrap", async () => {
  const call = { signal: new AbortController().signal, timeoutMs: 5_000 };
  const federation = { replicationToken: "", bootstrapSecret: "the secret", others: [] };
  for (const { acl } of [copy.replica.view, source.region.replica.view]) {
    const bootstrap = (secret: string) =>
      checkBootstrap(acl, federation, { secret, needsSecret: true, resetIndex: acl.bootstrapIndex }, call);
    await expect(bootstrap("")).rejects.toThrow("Permission denied");
    await expect(bootstrap("another")).rejects.toThrow("Permission denied");
    await expect(bootstrap("the secret")).resolves.toBeUndefined();
  }
});

test("a global token and its deletion are replicated before any time passes", async () => {
  const over = new AbortController();
  const config = { ...copy.config.acl, authoritativeRegion: "global", replicationToken: source.management };
  const parts = { config, region: "eu", view: copy.replica.view, route: () => source.region.services };
  const running = runAclDuties(
    { ...parts, clock: createStepClock(), random: seededRandom(1), logger: silentLogger, propose: copy.run },
    over.signal,
  );
  const tokens = () => copy.replica.view.acl.tokens.size;
  try {
    await eventually(() => expect(tokens()).toBe(1));
    const { AccessorID } = (await source.put("/v1/acl/token", { Type: "management", Global: true })).json;
    await eventually(() => expect(tokens()).toBe(2));
    await source.as(source.management, "DELETE", `/v1/acl/token/${AccessorID}`);
    await eventually(() => expect(tokens()).toBe(1));
  } finally {
    over.abort();
    await running;
  }
});
