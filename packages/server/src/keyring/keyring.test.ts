import { type HttpRegion, memoryKeyFolder, openHttpRegion } from "@steppe/agent/internal";
import { type KeyringDutyDeps, keepKeys } from "@steppe/leader/internal";
import { createLocalBus } from "@steppe/log";
import { silentLogger, toJson } from "@steppe/model";
import { WriteVariable } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { decodeSnapshot, encodeSnapshot, State } from "@steppe/state";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Keyring } from "./keyring.ts";
import { WrappingKeys } from "./wrapping-keys.ts";

let region: HttpRegion;
const state = () => region.replica.state;

beforeAll(async () => {
  region = await openHttpRegion({ keyring: true });
  // A plaintext variable, as a release without a keyring would have written it.
  const old = { Namespace: "default", Path: "old", Items: { user: "ann", word: "in the clear" } };
  await region.replica.proposer.propose({ $case: "WriteVariable", value: WriteVariable.create({ Variable: old }) }, {});
  await eventually(() => expect(state().rootKeys.active).toBeDefined());
});
afterAll(() => region.close());

const bytesOfAll = () => Buffer.concat([...encodeSnapshot(state())]);
const keysByState = async () => {
  const { json } = await region.call("GET", "/v1/operator/keyring/keys");
  return json.map(({ State }: { State: string }) => State).sort();
};

test("a variable is encrypted in the state, and decrypted for readers", async () => {
  const written = await region.call("PUT", "/v1/var/app", { Items: { __proto__x: "1", word: "hidden-7f3" } });
  expect(written.json.Items).toEqual({ __proto__x: "1", word: "hidden-7f3" });
  expect(bytesOfAll().includes("hidden-7f3")).toBe(false);
  const read = await region.call("GET", "/v1/var/app");
  expect(read.json).toMatchObject({ Path: "app", Items: { word: "hidden-7f3" } });
  expect(Object.keys(read.json)).not.toContain("Sealed");
  const conflict = await region.call("PUT", "/v1/var/app?cas=1", { Items: { a: "b" } });
  expect(conflict).toMatchObject({ status: 409, json: { Items: { word: "hidden-7f3" } } });
});

test("locking a variable without sending items keeps its items", async () => {
  await region.call("PUT", "/v1/var/lock", { Items: { a: "b" } });
  const held = await region.call("PUT", "/v1/var/lock?lock-acquire", { Lock: { TTL: "15s" } });
  expect(held).toMatchObject({ status: 200, json: { Items: { a: "b" } } });
  expect((await region.call("GET", "/v1/var/lock")).json.Items).toEqual({ a: "b" });
});

test("a variable's ciphertext cannot be decrypted under another path", async () => {
  const app = state().variables.get("default", "app");
  state().variables.put({ ...(app as NonNullable<typeof app>), Path: "moved" });
  expect(await region.call("GET", "/v1/var/moved")).toMatchObject({ status: 500 });
  state().variables.remove({ ...(app as NonNullable<typeof app>), Path: "moved" });
});

test("a full rotation re-encrypts all variables transparently, so the old key can be deleted", async () => {
  const before = await region.call("GET", "/v1/var/old");
  const old = state().rootKeys.active?.KeyID;
  const rotated = await region.call("PUT", "/v1/operator/keyring/rotate?full=true");
  expect(rotated.json.Key).toMatchObject({ State: "active", Algorithm: "aes256-gcm" });
  expect(await region.call("DELETE", `/v1/operator/keyring/key/${rotated.json.Key.KeyID}`)).toMatchObject({
    text: "active root key cannot be deleted - call rotate first",
  });
  await eventually(async () => expect(await keysByState()).toEqual(["active", "inactive"]));
  expect(await region.call("GET", "/v1/var/old")).toMatchObject({ json: before.json });
  expect(bytesOfAll().includes("in the clear")).toBe(false);
  expect(await region.call("DELETE", `/v1/operator/keyring/key/${old}`)).toMatchObject({ status: 200 });
  expect(await keysByState()).toEqual(["active"]);
});

test("root keys are stored in snapshots, and only their public part is published", async () => {
  const restored = decodeSnapshot(bytesOfAll());
  const kept = ({ rootKeys }: State) => [...rootKeys.byId.values()].map((it) => toJson("RootKey", it));
  expect(kept(restored)).toEqual(kept(state()));
  const { json } = await region.call("GET", "/.well-known/jwks.json");
  expect(json.keys).toEqual([
    { kty: "RSA", kid: state().rootKeys.active?.KeyID, use: "sig", alg: "RS256", n: expect.any(String), e: "AQAB" },
  ]);
  expect(await region.call("GET", "/.well-known/openid-configuration")).toMatchObject({ status: 404 });
});

/** The wrapping keys of two servers on one bus. They exchange keys once `run` is called. */
function twoServers() {
  const clock = createClock();
  const bus = createLocalBus(clock, silentLogger);
  const closing = new AbortController();
  onTestFinished(() => closing.abort());
  const folders = [memoryKeyFolder(), memoryKeyFolder()] as const;
  const shared = { configured: [], isAlone: false, bus, clock, logger: silentLogger };
  const [a, b] = folders.map((folder, n) => new WrappingKeys({ ...shared, self: `server-${n}`, folder }));
  return { a: a as WrappingKeys, b: b as WrappingKeys, ofB: folders[1], clock, signal: closing.signal };
}

test("a wrapping key is copied to the other server's disk, which announces it (2 servers)", async () => {
  const { a, b, ofB, signal } = twoServers();
  const key = await a.preferred();
  expect(a.areHolders(["server-1"], key.name)).toBe(false);
  void a.run(signal);
  void b.run(signal);
  await eventually(() => expect(a.areHolders(["server-1"], key.name)).toBe(true));
  expect([...(await ofB.read())]).toEqual([[key.name, key.key]]);
  expect(await b.preferred(key.name)).toEqual(key);
});

test("a wrapping key is not used until the other server has it", async () => {
  const { a, b, ofB, clock, signal } = twoServers();
  const view = new State();
  const used = Promise.withResolvers<readonly string[]>();
  let asked = 0;
  const names = () => {
    asked += 1;
    if (asked === 3) void b.run(signal);
    return { all: ["server-1"], alive: ["server-1"] };
  };
  const peers = { names, absent: () => "" };
  const propose = async () => used.resolve([...(await ofB.read()).keys()]) as never;
  const keyring = new Keyring({ view, wrapping: a, peers, clock });
  const config = { rotationMs: 1e9, gcMs: 1e9 } as KeyringDutyDeps["config"];
  const random = createRandom();
  void a.run(signal);
  void keepKeys({ config, view, keyring, wrapping: a, clock, random, logger: silentLogger, propose, peers }, signal);
  expect(await used.promise).toEqual([(await a.preferred()).name]);
  expect(asked).toBeGreaterThanOrEqual(3);
});

test("a configured key that an earlier release wrote to disk is deleted from the disk", async () => {
  const clock = createClock();
  const folder = memoryKeyFolder();
  const parts = {
    self: "a",
    folder,
    isAlone: true,
    bus: createLocalBus(clock, silentLogger),
    clock,
    logger: silentLogger,
  };
  const { name, key } = await new WrappingKeys({ ...parts, configured: [] }).preferred();
  const configured = new WrappingKeys({ ...parts, configured: [{ key, active: true }] });
  await configured.load();
  expect([...(await folder.read())]).toEqual([]);
  expect(configured.held(name)).toMatchObject({ key });
});

test("an identity request waits for a new region's first key", async ({ onTestFinished }) => {
  const fresh = await openHttpRegion({ keyring: true });
  onTestFinished(() => fresh.close());
  expect(await fresh.call("POST", "/v1/acl/identity/client-introduction-token", {})).toMatchObject({ status: 200 });
});
