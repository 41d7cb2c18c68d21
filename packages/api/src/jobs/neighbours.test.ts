// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how the API writes a reference
import { mockJob } from "@steppe/model/internal";
import { expect, test } from "vitest";
import { constrainToNeighbours } from "./neighbours.ts";

const job = () =>
  mockJob({
    TaskGroups: [
      { Name: "uses", Tasks: [{ Name: "t", Vault: {}, Services: [{ Name: "s", Provider: "consul" }] }] },
      { Name: "does-not", Tasks: [{ Name: "t", Services: [{ Name: "n", Provider: "nomad" }] }] },
    ],
  });
const targets = (it: ReturnType<typeof job>) => it.TaskGroups.map((group) => group.Constraints.map((c) => c.LTarget));

test("groups that use a configured Consul or Vault get each constraint once", () => {
  const has = { consul: true, vault: true };
  const changed = job();
  constrainToNeighbours(changed, has);
  constrainToNeighbours(changed, has);
  expect(targets(changed)).toEqual([["${attr.consul.version}", "${attr.vault.version}"], []]);
});

test("a job gets no constraints if Consul and Vault are not configured", () => {
  const same = job();
  constrainToNeighbours(same, { consul: false, vault: false });
  expect(targets(same)).toEqual([[], []]);
});

test("a task that uses Vault gets the configured identity, unless it has its own", () => {
  const has = { consul: false, vault: true, vaultIdentity: { audience: ["vault.io"], ttlMs: 3_600_000 } };
  const own = mockJob({
    TaskGroups: [{ Tasks: [{ Vault: {}, Identities: [{ Name: "vault_default", Audience: ["x"] }] }] }],
  });
  const identities = [job(), own].map((it) => {
    constrainToNeighbours(it, has);
    return it.TaskGroups.map(({ Tasks }) =>
      Tasks[0]?.Identities.map(({ Name, Audience, TTL }) => [Name, Audience, TTL]),
    );
  });
  expect(identities).toEqual([[[["vault_default", ["vault.io"], 3600e9]], []], [[["vault_default", ["x"], 0]]]]);
});
