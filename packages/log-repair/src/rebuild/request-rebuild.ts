// The CLI's side of `operator log rebuild`: writes a request into a server's data directory, and polls for the result.

import { serverFolder } from "@steppe/log";
import type { Clock } from "@steppe/model";
import { createClock, createFiles } from "@steppe/runtime";
import { inspectLog, notAJournaledServer } from "./inspect-log.ts";
import {
  askForRebuild,
  isRebuildAsked,
  readLogStatus,
  readRebuildRefusal,
  takeRebuildRequest,
} from "./operator-files.ts";

const POLL_MS = 200;
/** A server that needs a rebuild updates its status within this time. It first waits out one NATS election. */
const REACT_MS = 15_000;
/** The timeout of each step before the rebuild: resetting NATS, electing its leader, and finding the log missing. */
const STEP_MS = 60_000;
const FINISH_MS = 600_000;
/**
 * A server that waits for a usable log rewrites its status file at least this often. A longer gap means that the server
 * is rebuilding the log.
 */
const WAITING_MS = 5000;

const NOT_LOST =
  "the server has not found its log lost, or is not running. If NATS has no majority, first start the missing servers or their replacements";

/**
 * Resolves with the epoch of the new log once the server follows it. Rejects with the reason otherwise; the request is
 * then withdrawn, since at a later start it could discard writes that only other servers hold.
 */
export async function requestRebuild(
  dataDir: string,
  onStatus: (status: string) => void,
  signal: AbortSignal,
  clock: Clock = createClock(),
): Promise<number> {
  const files = createFiles();
  const before = await readLogStatus(files, dataDir);
  if (before === undefined) throw notAJournaledServer(dataDir);
  const { identity } = await inspectLog(dataDir);
  if (identity === undefined && !(await hasSnapshot(dataDir))) {
    throw new Error("this server has no journal or snapshot to rebuild the log from; run this on one that has");
  }
  await askForRebuild(files, dataDir);
  onStatus("rebuild requested; waiting for the server");
  const startedMs = clock.monotonicMs();
  // Only a status that has not been seen before counts as progress: a stuck server may alternate between errors.
  const steps = new Set<string>();
  let progressMs = startedMs;
  let shown = "";
  let written = { time: before.time, seenMs: startedMs };
  try {
    for (;;) {
      await clock.after(POLL_MS, signal);
      const refusal = await readRebuildRefusal(files, dataDir);
      if (refusal !== undefined) throw new Error(`the log was not rebuilt, and nothing was deleted: ${refusal}`);
      const { status, time } = (await readLogStatus(files, dataDir)) ?? before;
      const hasReacted = time !== before.time;
      if (hasReacted && status === "following") break;
      if (hasReacted && status !== shown) onStatus(status);
      if (hasReacted) shown = status;
      const isTaken = !(await isRebuildAsked(files, dataDir));
      const step = `${isTaken} ${shown}`;
      const nowMs = clock.monotonicMs();
      if (!steps.has(step)) progressMs = nowMs;
      steps.add(step);
      if (time !== written.time) written = { time, seenMs: nowMs };
      const isRebuilding = isTaken && nowMs - written.seenMs > WAITING_MS;
      const isStuck = !isRebuilding && nowMs - progressMs >= (hasReacted || isTaken ? STEP_MS : REACT_MS);
      if (!isStuck && nowMs - startedMs < FINISH_MS) continue;
      const idle = status === "following" ? NOT_LOST : "the server is not running";
      throw new Error(`the log was not rebuilt: ${hasReacted ? status : idle}`);
    }
  } finally {
    await takeRebuildRequest(files, dataDir);
  }
  const epoch = (await inspectLog(dataDir)).identity?.epoch ?? 0;
  if (epoch === identity?.epoch) throw new Error("the log was not rebuilt: it works again, and the server follows it");
  return epoch;
}

async function hasSnapshot(dataDir: string): Promise<boolean> {
  return (await createFiles().list(`${serverFolder(dataDir)}/snapshots`)).some((name) => name.endsWith(".snapshot"));
}
