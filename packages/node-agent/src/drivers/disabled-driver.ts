// Stands in for `raw_exec` or `mock_driver` where it is disabled. Its tasks may still run from when it was enabled, and
// without a driver nothing could watch or stop them.
import type { Logger } from "@steppe/model";
import { type Driver, DriverError, type DriverFingerprint, type TaskContext } from "./driver.ts";

/** The allocations with the IDs in `kept` go on as before, restarts included. No other starts a task. */
export function disabledDriver(driver: Driver, kept: ReadonlySet<string>, logger: Logger): Driver {
  const remedy = `set plugin "${driver.name}" { config { enabled = true } } in the node agent's configuration`;
  const description = `disabled; to enable it, ${remedy}`;
  let report: ((fingerprint: DriverFingerprint) => void) | undefined;
  const announced = new Set<string>();

  function keeps({ allocId }: TaskContext): boolean {
    if (!kept.has(allocId)) return false;
    if (announced.has(allocId)) return true;
    announced.add(allocId);
    const message = `driver ${driver.name} is disabled: this allocation keeps running, but no new one can start`;
    logger.warn({ alloc: allocId }, `${message}. To enable it, ${remedy}`);
    // Servers stop system jobs and singletons on a node that lacks their driver. The attribute stops only placements.
    report?.({ detected: true, healthy: true, description, attributes: { disabled: "true" } });
    return true;
  }

  return {
    ...driver,
    watch(listener) {
      report = listener;
      report({ detected: false, healthy: false, description, attributes: {} });
    },
    async start(context, request) {
      if (!keeps(context)) throw new DriverError(`driver ${driver.name} is ${description}`, false);
      return driver.start(context, request);
    },
    recover(context, state) {
      keeps(context);
      return driver.recover(context, state);
    },
  };
}
