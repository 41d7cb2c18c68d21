// Every form of every release's data, with a kill at each step of the raise.
import { OLDEST_PEER } from "@steppe/model/version";
import { describe, test } from "vitest";
import { expectRecords, expectTasks, expectWrites, open, RAISE_STEPS } from "./earlier-data.ts";
import { EARLIER_RELEASES, LOG_VERSIONS } from "./releases.ts";
import { formsOf } from "./stored-region.ts";

describe.each(EARLIER_RELEASES)("the data of %s", (release) => {
  const steps = LOG_VERSIONS[release] < OLDEST_PEER.logVersion ? RAISE_STEPS : (["raised the log version"] as const);
  const kills = formsOf(release).flatMap((form) => steps.map((step) => [form, step] as const));

  test.each(kills)("survives (%s) a kill at `%s`", async (form, step) => {
    await using region = await open(release, form, step);
    await expectRecords(region, release, form);
    await expectWrites(region, release);
    await expectTasks(region, release);
  });
});
