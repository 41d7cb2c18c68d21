// Replicated variables beside a region of 3dc1b24a, and after its upgrade.

import { eventually } from "@steppe/runtime/internal";
import { LOG_VERSION } from "@steppe/state";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { runSteppe } from "../support/steppe.ts";
import { CURRENT, LOG_VERSIONS, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api } from "./written.ts";

test("a variable names regions only once all are upgraded", async () => {
  await using site = new Site();
  const start = (region: string, steppe: typeof CURRENT) => {
    const server = { enabled: true, bootstrap_expect: 1, join: region === "old" ? [] : [site.rpc("old")] };
    return site.start(region, steppe, { region, server });
  };
  const put = (through: string, args: string) =>
    runSteppe(`var put -force ${args}`.split(" "), { NOMAD_ADDR: site.http(through) });
  const rejectedAt = (version: number) =>
    eventually(`rejected at log version ${version}`, async () => {
      const { output } = await put("new", "-regions=new,old db key=1");
      expect(output).toMatch(new RegExp(`require log version 10.*region "new" is at ${version}`));
    });
  await start("old", releaseCommand("3dc1b24a"));
  await start("new", CURRENT);
  await rejectedAt(LOG_VERSIONS["3dc1b24a"]);
  expect((await put("old", "-region=new db key=1 steppe_regions=new,old")).output).toContain("require log version 10");
  expect((await put("old", "-regions=new,old db key=old")).output).toContain("written in one region only");

  expect(await put("new", "plain key=1")).toMatchObject({ code: 0 });
  await eventually("the old region's read replica follows", async () => {
    const { headers, text } = await call("GET", `${site.http("old")}/v1/vars?region=new&max_stale=5s`);
    expect([headers["steppe-copied-regions"], text]).toEqual(["new", expect.stringContaining("plain")]);
  });

  // The log version is raised while the old region is away.
  await site.stop("old");
  await eventually(`accepted at log version ${LOG_VERSION}`, async () => {
    expect(await put("new", "-regions=new,old db key=2")).toMatchObject({ code: 0 });
  });
  await start("old", releaseCommand("3dc1b24a"));
  await eventually("the old region is seen to be old", async () => {
    expect((await runSteppe(["var", "status", "db"], { NOMAD_ADDR: site.http("new") })).output).toContain(
      "older version",
    );
  });
  expect((await put("new", "-regions=new,old other key=1")).output).toContain('region "old" cannot keep the variable');
  expect(await put("new", "db key=3")).toMatchObject({ code: 0 });
  expect((await api(site.http("old"), "var/db")).Items).toEqual({ key: "old" });

  await start("old", CURRENT);
  await eventually("it arrives after the upgrade", async () => {
    expect((await api(site.http("old"), "var/db")).Items).toEqual({ key: "3" });
  });
});
