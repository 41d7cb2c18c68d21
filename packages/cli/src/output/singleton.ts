import type { MissedLaunch, SingletonStatus } from "@steppe/api-client";
import { facts, tableOf } from "./print.ts";
import { formatTime, formatWhen } from "./time.ts";

/** A singleton's lease in a phrase, such as `held by eu`. It says "held" only if the lease was observed to be held. */
export function leaseSummary({ Status, Holder }: SingletonStatus): string {
  if (Status === "held") return `held by ${Holder}`;
  if (Status === "stopping") return `stopping in ${Holder}`;
  if (Status === "unknown") return "holder unknown";
  return Status === "free" ? "no holder" : `holder ${Holder} ${Status}`;
}

export function leaseLine(lease: SingletonStatus): string {
  return `Lease: ${leaseSummary(lease)}${lease.Reason && ` (${lease.Reason})`}`;
}

/** A periodic singleton does not run, but launches jobs. */
export function holderLine(id: string, { Holder, Epoch }: SingletonStatus, isRunning: boolean): string {
  return `Region "${Holder}" ${isRunning ? "runs" : "launches"} job "${id}", with epoch ${Epoch}`;
}

export function singletonDetails(singleton: SingletonStatus): string {
  const { Status, Holder, Epoch, Reason, Since, Voters, Missed } = singleton;
  const lease = facts([
    ["Lease", Status],
    [["free", "unknown"].includes(Status) ? "Last Holder" : "Holder", Holder],
    ["Epoch", Epoch || undefined],
    ["Reason", Reason],
    ...(Since > 0 ? [["Since", formatWhen(Since)] as const] : []),
  ]);
  const voters = tableOf(Voters ?? [], [
    ["Voter", (it) => it.Region],
    ["Vote", (it) => it.Status],
    ["For", (it) => it.Holder || "-"],
    ["Epoch", (it) => it.Epoch || "-"],
    ["Cannot Take Over", (it) => it.Obstacle || "-", (Voters ?? []).some((it) => it.Obstacle !== "")],
  ]);
  const missed = tableOf(Missed ?? [], [
    ["Missed Launch", timesOf],
    ["Reason", (it) => it.Reason],
  ]);
  return [lease, voters, ...(Missed?.length ? [missed] : [])].join("\n\n");
}

function timesOf({ From, To }: MissedLaunch): string {
  return From === To ? formatTime(From) : `${formatTime(From)} to ${formatTime(To)}`;
}
