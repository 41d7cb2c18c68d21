// In 0.5.0, one write under a fast clock left the region's time ahead for good.
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { dispatch, lock, registerJobs, untilLaunch, untilUnlocked, YEAR_MS } from "../servers/clocks.ts";
import { WrongClock } from "../support/wrong-clock.ts";
import { bundledRelease, PREVIOUS } from "./releases.ts";
import { Site } from "./site.ts";

test("a region that the previous release left a year ahead recovers when it is upgraded", async () => {
  using clock = new WrongClock();
  await using site = new Site();
  const config = { server: { enabled: true } };
  clock.set(YEAR_MS);
  await site.start("a", ["env", `NODE_OPTIONS=${clock.env.NODE_OPTIONS}`, ...bundledRelease(PREVIOUS)], config);
  const http = site.http("a");
  await registerJobs(http);
  await eventually(() => lock(http, "lock"));
  const child = await dispatch(http, "once");
  await untilLaunch(http, YEAR_MS);
  await site.stop("a");

  await site.start("a", await steppeCommand(), config);

  await untilLaunch(http);
  await untilUnlocked(http, "lock");
  expect(await dispatch(http, "once")).toBe(child);
});
