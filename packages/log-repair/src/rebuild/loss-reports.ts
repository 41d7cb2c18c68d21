import { type Journal, LogGapError, type RegionBus, type RegionLog, type Report, sameLog } from "@steppe/log";
import type { Logger } from "@steppe/model";
import { decodeReport } from "./others.ts";
import { REPORTS } from "./select-log.ts";

export interface WatchReportsDeps {
  /** This server's name. */
  readonly name: string;
  readonly bus: RegionBus;
  readonly log: Pick<RegionLog, "span">;
  readonly journal: Journal;
  readonly logger: Logger;
}

/**
 * Watches for reports from servers that consider the log lost, since the log may lack their entries without this server
 * noticing. Calls `onLost` after confirming a report against the log or the local journal.
 */
export function watchLossReports(
  deps: WatchReportsDeps,
  onLost: (error: LogGapError) => void,
  signal: AbortSignal,
): void {
  const { name, bus, logger } = deps;
  const hear = async (payload: Uint8Array) => {
    const report = decodeReport(payload);
    if (report.name === name) return;
    const why = await contradiction(report, deps);
    if (why === undefined || signal.aborted) return;
    onLost(new LogGapError(`${report.name} has entry ${report.position.last}, ${why}`, report));
  };
  bus.subscribe(
    REPORTS,
    (payload) => void hear(payload).catch((err: unknown) => logger.debug({ err }, "cannot look into a report now")),
    signal,
  );
}

async function contradiction({ position }: Report, { log, journal }: WatchReportsDeps): Promise<string | undefined> {
  const { identity, last, mark } = position;
  if (identity === undefined || journal.identity === undefined || !sameLog(identity, journal.identity))
    return undefined;
  if (last > journal.last) {
    return last > ((await log.span())?.last ?? 0) ? "which the log does not have" : undefined;
  }
  if (mark === undefined || last < journal.first) return undefined;
  return (await journal.markAt(last))?.crc === mark.crc ? undefined : "which differs from this server's";
}
