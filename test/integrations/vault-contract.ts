// What the node agent relies on in Vault. The stand-in and a real Vault both run these tests.
import { expect, test } from "vitest";
import { vaultAt } from "./loopback.ts";

/**
 * A Vault that knows `AGENT_TOKEN`. It has a versioned `kv/`, a policy `db` that may read it, and at `auth/jwt-nomad`
 * a role `web` with that policy. Tokens live for an hour.
 */
export interface VaultUnderTest {
  readonly address: string;
  /** Logs in to the role `web`. */
  readonly jwt: string;
  putSecret(name: string, data: Record<string, string>): unknown;
  revoke(token: string): unknown;
}

export function vaultContract(vault: () => VaultUnderTest): void {
  const { signal } = new AbortController();
  const api = () => vaultAt(vault().address);
  const tokenWith = async (policy: string): Promise<string> => (await api().childToken("task", [policy], "")).token;
  const denied = { status: 403, message: expect.stringContaining("permission denied") };

  test("Vault: reports its version and cluster without a token", async () => {
    const some = expect.stringMatching(/./);
    expect(await api().status(signal)).toEqual({
      version: expect.stringMatching(/^\d+\.\d+/),
      clusterId: some,
      clusterName: some,
    });
  });

  test("Vault: a child token is renewed until it is revoked", async () => {
    const made = await api().childToken("task", ["db"], "");
    expect(made).toMatchObject({ renewable: true, leaseMs: 3_600_000 });
    expect(await api().renew(made.token)).toEqual(made);
    await vault().revoke(made.token);
    await expect(api().renew(made.token)).rejects.toMatchObject(denied);
    await expect(api().read("kv/data/a", made.token, signal)).rejects.toMatchObject(denied);
  });

  test("Vault: no child token for an unknown parent or an unknown role", async () => {
    await expect(vaultAt(vault().address, "wrong").childToken("task", ["db"], "")).rejects.toMatchObject(denied);
    await expect(api().childToken("task", [], "none")).rejects.toMatchObject({ status: 400 });
  });

  test("Vault: a login needs a valid JWT and a known role, and gives the role's policy", async () => {
    await vault().putSecret("by-login", { a: "1" });
    const { token, ...lease } = await api().login(vault().jwt, "web");
    expect(lease).toEqual({ renewable: true, leaseMs: 3_600_000 });
    expect(await api().read("kv/data/by-login", token, signal)).toMatchObject({ data: { data: { a: "1" } } });
    await expect(api().login("forged", "web")).rejects.toMatchObject({ status: 400 });
    await expect(api().login(vault().jwt, "none")).rejects.toMatchObject({ status: 400 });
    await expect(api().login(vault().jwt, "")).rejects.toMatchObject({ status: 400 });
  });

  test("Vault: a versioned secret is read below data/, without a lease", async () => {
    const token = await tokenWith("db");
    for (const password of ["one", "two"]) await vault().putSecret("app/db", { password });
    expect(await api().versioned("kv/app/db", token, signal)).toEqual({ mount: "kv/", rest: "app/db" });
    expect(await api().versioned("kv-other/db", token, signal)).toBeUndefined();
    expect(await api().read("kv/data/app/db", token, signal)).toMatchObject({
      lease_id: "",
      lease_duration: 0,
      renewable: false,
      data: { data: { password: "two" }, metadata: { version: 2 } },
    });
    await expect(api().read("kv/data/none", token, signal)).rejects.toMatchObject({ status: 404 });
    await expect(api().read("kv/app/db", token, signal)).rejects.toMatchObject({ status: 404 });
  });

  test("Vault: a list returns one level, sorted, and an empty path is not found", async () => {
    const token = await tokenWith("db");
    for (const name of ["list/b", "list/a/x", "list/a/y"]) await vault().putSecret(name, { a: "1" });
    expect(await api().list("kv/metadata/list", token, signal)).toEqual(["a/", "b"]);
    await expect(api().list("kv/metadata/empty", token, signal)).rejects.toMatchObject({ status: 404 });
  });

  test("Vault: a token may do only what its policy allows", async () => {
    await expect(api().read("kv/data/a", await tokenWith("other"), signal)).rejects.toMatchObject(denied);
    await expect(api().write("kv/data/a", { data: {} }, await tokenWith("db"), signal)).rejects.toMatchObject(denied);
  });
}
