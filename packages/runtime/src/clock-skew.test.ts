import { silentLogger } from "@steppe/model";
import { expect, test } from "vitest";
import { SkewWatch } from "./clock-skew.ts";

test("a wrong clock is logged once, however its error changes, and so is its correction", () => {
  const lines: string[] = [];
  const log = (_: object, message: string) => void lines.push(message);
  const watch = new SkewWatch("server one.eu", { ...silentLogger, warn: log, info: log });

  for (const skewMs of [0, 1900, 10_800_040, 10_799_000, -5000]) watch.observe(skewMs);
  expect(watch.warning).toBe("the clock of server one.eu is 5s behind the region's time");
  for (const skewMs of [30, 0]) watch.observe(skewMs);

  expect(watch.warning).toBeUndefined();
  expect(lines).toEqual([
    "the clock of server one.eu is 3h0m0s ahead of the region's time",
    "the clock agrees with the region's time",
  ]);
});
