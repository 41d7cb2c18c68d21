// Checks ACL tokens under faults. In the region that wrote it, a token works on every server once its creation is
// acknowledged, grants no more than its policy, and works on no server once its deletion is acknowledged.
import { AclNames, AclObjects } from "@steppe/proto";
import { MANAGEMENT } from "../world/machine.ts";
import type { Region, World } from "../world/world.ts";
import type { Client } from "./client.ts";

const READER = { Name: "reader", Rules: 'namespace "default" { policy = "read" }' };
const RETRY_MS = 100;

/** Bootstraps ACLs and creates the `READER` policy. Resolves when all regions know the management token and policy. */
export async function setUpAccess(client: Client, world: World): Promise<void> {
  const until = async (isDone: () => Promise<boolean>) => {
    while (!(await isDone())) await client.life.clock.after(RETRY_MS);
  };
  const first = { Write: { ...client.write(world.authoritative), AuthToken: "" }, BootstrapSecret: MANAGEMENT };
  await until(async () => (await client.call("acl", "bootstrap", first)).kind === "ok");
  const policy = {
    Write: client.write(world.authoritative),
    Put: AclObjects.create({ Policies: [READER] }),
    Remove: undefined,
  };
  await until(async () => (await client.call("acl", "write", policy)).kind === "ok");
  for (const region of world.regions) {
    await until(async () => {
      const got = await client.call("acl", "getPolicy", {
        Query: client.query(region),
        ID: READER.Name,
        ByName: false,
      });
      return got.kind === "ok" && got.value.Policy !== undefined;
    });
  }
}

/** Creates a token and reads with it. Usually then deletes the token, and checks that it is rejected. */
export async function tryToken(client: Client, region: Region, world: World): Promise<void> {
  const Global = region === world.authoritative && client.random.chance(0.5);
  const Put = AclObjects.create({ Tokens: [{ Type: "client", Policies: [READER.Name], Global }] });
  const made = await client.call("acl", "write", { Write: client.write(region), Put, Remove: undefined });
  const token = made.kind === "ok" ? made.value.Written?.Tokens[0] : undefined;
  if (token === undefined) return;
  const never = async (kind: "ok" | "refused", Namespace: string, wrong: string) => {
    const Query = client.query(region, { AuthToken: token.SecretID, Namespace });
    const got = await client.call("jobs", "get", { Query, JobID: "web-0" });
    if (got.kind === kind) world.fail("tokens", `${region.name}: token ${token.AccessorID} ${wrong}`);
  };
  await never("refused", "default", "was refused after it was made");
  await never("ok", "other", "read a namespace that its policy does not name");
  await client.life.clock.after(client.random.between(0, 2000));
  if (client.random.chance(0.2)) return;
  const Remove = AclNames.create({ Tokens: [token.AccessorID] });
  const deleted = await client.call("acl", "write", { Write: client.write(region), Put: undefined, Remove });
  if (deleted.kind === "ok") await never("ok", "default", "read after it was deleted");
}
