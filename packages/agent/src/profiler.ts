import type { Session } from "node:inspector/promises";
import { type Clock, SteppeError } from "@steppe/model";

let busy = false;

/** Profiles this process, in Chrome DevTools format. Only one profile can run at a time. */
export async function takeProfile(
  kind: "cpu" | "heap",
  seconds: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<string> {
  if (busy) throw new SteppeError("refused", "another profile is in progress; try again when it has finished");
  busy = true;
  // Imported lazily, because few processes are ever profiled.
  const inspector = await import("node:inspector/promises");
  const session = new inspector.Session();
  session.connect();
  try {
    return JSON.stringify(await (kind === "cpu" ? cpu : heap)(session, () => clock.after(seconds * 1000, signal)));
  } finally {
    session.disconnect();
    busy = false;
  }
}

async function cpu(session: Session, wait: () => Promise<void>): Promise<object> {
  await session.post("Profiler.enable");
  await session.post("Profiler.start");
  await wait();
  return (await session.post("Profiler.stop")).profile;
}

/** Samples allocations, because a full heap snapshot would block the process while it is written. */
async function heap(session: Session, wait: () => Promise<void>): Promise<object> {
  await session.post("HeapProfiler.enable");
  await session.post("HeapProfiler.startSampling");
  await wait();
  return (await session.post("HeapProfiler.stopSampling")).profile;
}
