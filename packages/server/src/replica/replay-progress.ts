import type { Applier } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";

const REPORT_MS = 5_000;

/**
 * Logs progress while a starting server applies its journal up to index `end`. The server serves nothing until then,
 * and may seem to hang.
 */
export function logReplayProgress(
  applier: Pick<Applier<unknown>, "appliedIndex" | "onApplied">,
  end: number,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): void {
  if (applier.appliedIndex >= end) return;
  const startedMs = clock.monotonicMs();
  let reportedMs = startedMs;
  logger.info({ from: applier.appliedIndex + 1, to: end }, "replaying the journal");
  const stop = applier.onApplied(({ index }) => {
    const nowMs = clock.monotonicMs();
    if (index >= end) {
      stop();
      logger.info({ index, ms: Math.round(nowMs - startedMs) }, "replayed the journal");
    } else if (nowMs - reportedMs >= REPORT_MS) {
      reportedMs = nowMs;
      logger.info({ from: index + 1, to: end }, "replaying the journal");
    }
  });
}
