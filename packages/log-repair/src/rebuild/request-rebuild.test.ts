import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MILLISECOND } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { expect, onTestFinished, test } from "vitest";
import { isRebuildAsked, takeRebuildRequest, writeLogStatus } from "./operator-files.ts";
import { requestRebuild } from "./request-rebuild.ts";

/** Plays the server's side, with 5 s between polls. A server that rebuilds writes no status. */
async function rebuild(statusAt: (seconds: number) => string | undefined, takenAt = Infinity) {
  const files = createFiles();
  const dataDir = await mkdtemp(join(tmpdir(), "steppe-rebuild-"));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  for (const folder of ["snapshots", "journal"]) await mkdir(join(dataDir, "server", folder), { recursive: true });
  await writeFile(join(dataDir, "server/snapshots/1.snapshot"), "");
  await writeLogStatus(files, dataDir, { status: "following", time: 0 });
  let seconds = 0;
  const clock = {
    monotonicMs: () => seconds * 1000,
    // It runs backwards, which must not matter.
    wallNs: () => (1000 - seconds) * 1000 * MILLISECOND,
    async after() {
      seconds += 5;
      const status = statusAt(seconds);
      if (status !== undefined) await writeLogStatus(files, dataDir, { status, time: clock.wallNs() });
      if (seconds === takenAt) await takeRebuildRequest(files, dataDir);
    },
  };
  const outcome = await requestRebuild(dataDir, () => {}, new AbortController().signal, clock).then(
    () => "rebuilt",
    String,
  );
  expect(await isRebuildAsked(files, dataDir)).toBe(false);
  return { outcome, seconds };
}

test("waits for a server whose steps take more than a minute together", async () => {
  const steps = ["resetting NATS", "NATS does not answer", "the log is missing", "following"];
  expect(await rebuild((seconds) => steps[Math.floor(seconds / 50)], 145)).toEqual({
    outcome: "rebuilt",
    seconds: 150,
  });
});

test("waits for a rebuild that begins at the last moment", async () => {
  const statusAt = (seconds: number) =>
    seconds <= 65 ? "the log is missing" : seconds < 300 ? undefined : "following";
  expect(await rebuild(statusAt, 65)).toEqual({ outcome: "rebuilt", seconds: 300 });
});

test.each([
  ["does not react", () => undefined, "has not found its log lost", 20],
  ["alternates between two errors", (seconds: number) => `error ${seconds % 2}`, "error 0", 70],
  ["has a new error each time", (seconds: number) => `error ${seconds}`, "error 600", 600],
])("gives up on a server that %s", async (_, statusAt, reason, seconds) => {
  expect(await rebuild(statusAt)).toEqual({ outcome: expect.stringContaining(reason), seconds });
});
