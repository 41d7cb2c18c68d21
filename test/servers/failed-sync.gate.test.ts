// After a failed sync, Linux still returns the data to readers, and no later sync writes it. A process that starts on
// such a file must write that data again, or a power loss leaves a hole in front of what it has acknowledged since.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openJournal } from "@steppe/log";
import { silentLogger as logger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { expect, onTestFinished, test } from "vitest";
import { DiskServer } from "../../packages/cluster/src/disks/disk-server.ts";
import { LOG, readAll, records, textOf } from "../../packages/log/src/testing/journals.ts";
import { call } from "../support/api.ts";
import { loneServer } from "../support/lone-server.ts";

async function lossyDisk(path: string) {
  const server = new DiskServer();
  const disks = [{ machine: "server", path, prefix: "", isNode: false }];
  await server.change(disks, { kind: "mount" });
  return {
    failSyncs: (files: string) => server.impair([{ id: 1, disks, calls: ["sync"], files }], []),
    heal: () => server.impair([], []),
    losePower: () => server.change(disks, { kind: "power-loss" }),
    [Symbol.asyncDispose]: () => server.unmountAll([path]),
  };
}

test("a journal that is opened after a failed sync keeps its later records through a power loss", async () => {
  const path = mkdtempSync(join(tmpdir(), "steppe-journal-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  await using disk = await lossyDisk(path);
  const open = async () => {
    const journal = await openJournal({ files: createFiles(), folder: join(path, "journal"), logger });
    return { journal, [Symbol.asyncDispose]: () => journal.close() };
  };
  {
    await using before = await open();
    await before.journal.restart(LOG, 0);
    await before.journal.append(records(1, 1, 10_000));
    await disk.failSyncs("*.journal");
    await expect(before.journal.append(records(2, 2, 10_000))).rejects.toMatchObject({ code: "failed" });
    await disk.heal();
  }
  {
    await using restarted = await open();
    expect(restarted.journal.last).toBe(2);
    await restarted.journal.append(records(3, 3, 10_000));
  }
  await disk.losePower();
  await using after = await open();
  expect(after.journal.last).toBe(3);
  expect(textOf(await readAll(after.journal))).toEqual(textOf(records(1, 3, 10_000)));
});

test("an embedded log that is opened after a failed sync keeps its later writes through a power loss", async () => {
  const server = await loneServer();
  await using stack = new AsyncDisposableStack();
  const disk = stack.use(await lossyDisk(server.dataDir));
  let agent = await server.start();
  stack.defer(() => agent.process.kill());
  const put = (path: string) => call("PUT", `${agent.http}/v1/var/${path}`, { Items: { path } });
  expect((await put("before")).status).toBe(200);
  await disk.failSyncs("log.db-wal");
  expect((await put("failed")).status).not.toBe(200);
  await agent.process.kill();
  await disk.heal();

  agent = await server.start();
  expect((await put("after")).status).toBe(200);
  await agent.process.kill();
  await disk.losePower();

  agent = await server.start();
  expect((await call("GET", `${agent.http}/v1/var/after`)).status).toBe(200);
});
