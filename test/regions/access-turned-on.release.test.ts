// The steps of docs/operating/access-control.md, "Enabling access control without an outage", in two busy regions.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";

const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

test("enabling ACLs rejects no request until the anonymous policy is deleted, and keeps all namespaces", async () => {
  const enabled = new Map<string, boolean>();
  const config = ({ id }: { id: string }) =>
    enabled.has(id)
      ? { acl: { enabled: enabled.get(id), replication_token: SECRET }, server: { authoritative_region: "us" } }
      : {};
  await using cluster = await Cluster.start({ regions: ["us", "eu"], servers: 2, clients: 0, config });
  const [us, eu] = [cluster.region("us").servers, cluster.region("eu").servers];
  const manage = ([first]: typeof us, method: string, path: string, body?: object) =>
    call(method, `${first?.http}${path}`, body, { headers: { "X-Nomad-Token": SECRET } });
  const describe = (servers: typeof us, Name: string, Description: string) =>
    manage(servers, "PUT", `/v1/namespace/${Name}`, { Name, Description });
  const euHas = (expected: string[]) =>
    eventually("eu has its namespaces", async () => {
      const { body } = await manage(eu, "GET", "/v1/namespaces?prefix=in-");
      expect(body.map((it: { Name: string; Description: string }) => `${it.Name}: ${it.Description}`)).toEqual(
        expected,
      );
    });
  for (const name of ["in-both", "in-us"]) await describe(us, name, "of us");
  for (const name of ["in-both", "in-eu"]) await describe(eu, name, "of eu");

  const statuses = () =>
    Promise.all([...us, ...eu].map(async ({ http }) => (await call("GET", `${http}/v1/jobs`)).status));
  const restart = async (id: string, isEnabled: boolean) => {
    enabled.set(id, isEnabled);
    await cluster.restart(id);
    await cluster.ready();
  };
  await restart("us/server-1", true);
  await manage(us, "PUT", "/v1/acl/bootstrap", { BootstrapSecret: SECRET });
  await manage(us, "PUT", "/v1/acl/policy/anonymous", {
    Name: "anonymous",
    Rules: 'namespace "*" { policy = "write" }',
  });
  await restart("us/server-2", true);
  expect(await statuses()).toEqual([200, 200, 200, 200]);

  // With an authoritative region configured, eu replicates the ACL objects before it enforces them.
  for (const { id } of eu) await restart(id, false);
  await euHas(["in-both: of eu", "in-eu: of eu", "in-us: of us"]);
  for (const { id } of eu) {
    await restart(id, true);
    expect(await statuses()).toEqual([200, 200, 200, 200]);
  }

  await describe(eu, "in-both", "shared");
  await manage(eu, "DELETE", "/v1/namespace/in-eu");
  await euHas(["in-both: shared", "in-us: of us"]);
  await manage(eu, "DELETE", "/v1/acl/policy/anonymous");
  await eventually("a token is needed", async () => expect(await statuses()).toEqual([403, 403, 403, 403]));
});
