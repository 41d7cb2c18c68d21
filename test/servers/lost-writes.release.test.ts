import { expect, test } from "vitest";
import { filesOf } from "./disk-faults.ts";
import { LossyRegion } from "./lossy-region.ts";
import { divergeJournals, operatorLog, UNSYNCED } from "./lost-writes.ts";
import { expectVariables, logged, putMany, untilHealthy } from "./replicated.ts";

test("a server whose journal is the shorter one reports its lost writes until they are acknowledged", () =>
  divergeJournals({ alone: 3, majority: 60 }));

test("without a third server, a rebuild is refused before it deletes the log, and the third server's return loses nothing", async () => {
  await using region = await LossyRegion.start(UNSYNCED);
  const [first, second, third] = region.servers;
  await region.sync();
  const written = await putMany(first, 20);
  await region.cutPower(region.servers);
  await Promise.all([first.launch(), second.launch()]);
  await logged(first, "2 of 3 servers have reported their journals");

  expect(await operatorLog("rebuild", first)).toEqual({
    code: 1,
    output: expect.stringContaining("nothing was deleted: a new log needs 3 running servers"),
  });
  expect(first.process.lines.filter(({ msg }) => /^(deleting|rebuilding)/.test(msg))).toEqual([]);

  await third.launch();
  await untilHealthy(region.servers);
  await expectVariables(third, written);
  // A rebuild that discards nothing leaves nothing that looks like a loss.
  expect(region.servers.flatMap((it) => [...filesOf(it, "journal/*.orphaned"), ...filesOf(it, "lost/*")])).toEqual([]);
});
