import type { Logger } from "@steppe/model";

/** Calls `reload` on each SIGHUP. `isOwed`: a SIGHUP arrived before this call, so reload at once. */
export function onHangup(logger: Logger, reload: () => Promise<void>, isOwed = false): void {
  const take = (): void => {
    logger.info({ signal: "SIGHUP" }, "reloading");
    reload().catch((err: unknown) => logger.error({ err }, "reloading failed"));
  };
  process.on("SIGHUP", take);
  if (isOwed) take();
}

/** Resolves at the first SIGINT or SIGTERM. A second one ends the process at once. */
export function untilSignalled(logger: Logger): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    let seen = false;
    const take = (signal: NodeJS.Signals) => {
      if (seen) {
        logger.warn({ signal }, "second signal received; exiting immediately");
        process.exit(130);
      }
      seen = true;
      logger.info({ signal }, "leaving");
      resolve(signal);
    };
    process.on("SIGINT", take);
    process.on("SIGTERM", take);
  });
}
