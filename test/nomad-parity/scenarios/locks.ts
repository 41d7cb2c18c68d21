// Locks of variables.
import type { Scenarios } from "../scenario.ts";

export const scenarios: Scenarios = {
  async locks(s) {
    const status = async (label: string, path: string, body: object) =>
      s.observe(label, (await s.request("PUT", `/v1/var/${path}`, body)).status);
    const acquired = await s.api("PUT", "/v1/var/a?lock-acquire", { Items: { k: "v" } });
    s.observe("defaults", acquired);
    s.observe("read", await s.api("GET", "/v1/var/a"));
    const [own, other] = [{ Lock: { ID: acquired.Lock.ID } }, { Lock: { ID: "other" } }];
    for (const query of ["", "?lock-acquire"]) await status(`by another${query}`, `a${query}`, { Items: { k: "w" } });
    for (const query of ["?lock-renew", "?lock-release"]) await status(`by another${query}`, `a${query}`, other);
    s.observe("delete", (await s.request("DELETE", "/v1/var/a")).status);
    await status("write by the holder", "a", { ...own, Items: { k: "w" } });
    const { ModifyIndex } = await s.api("GET", "/v1/var/a");
    s.observe("renewal keeps the index", (await s.api("PUT", "/v1/var/a?lock-renew", own)).ModifyIndex === ModifyIndex);
    s.observe(
      "new TTL",
      (await s.api("PUT", "/v1/var/a?lock-acquire", { Lock: { ...own.Lock, TTL: "1m" }, Items: { k: "w" } })).Lock,
    );
    s.observe("chosen ID", (await s.api("PUT", "/v1/var/d?lock-acquire", other)).Lock);
    await status("release without an ID", "a?lock-release", {});
    s.observe("items in a release", (await s.api("PUT", "/v1/var/a?lock-release", own)).Items ?? "none");
    await status("renew after the release", "a?lock-renew", own);
    await status("release twice", "a?lock-release", own);
    await status("renew of nothing", "missing?lock-renew", own);
    const again = await s.api("PUT", "/v1/var/a?lock-acquire", { Lock: null });
    s.observe("items after a bare acquire", (await s.api("GET", "/v1/var/a")).Items?.k ?? "none");
    await status("release with items", "a?lock-release", { Lock: { ID: again.Lock.ID }, Items: { k: "w" } });
    await status("check-and-set", "b?lock-acquire&cas=0", {});
    await status("short TTL", "c?lock-acquire", { Lock: { TTL: "1s" } });
    await status("negative delay", "c?lock-acquire", { Lock: { LockDelay: "-1s" } });
    await status("all namespaces", "c?lock-acquire", { Namespace: "*" });
    for (const path of ["a.b", "a.b?lock-acquire", "nomad", "nomad/other"])
      await status(`path ${path.replace("/", " ")}`, path, { Items: { k: "v" } });
    await status("too large", "c", { Items: { k: "v".repeat(70_000) } });
  },
};
