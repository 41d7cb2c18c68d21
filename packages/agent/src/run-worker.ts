import { pause } from "@steppe/concurrency";
import { LogGapError } from "@steppe/log";
import { SteppeError, type Tracer } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import { createClock, createRandom } from "@steppe/runtime";
import { saveCodeCache } from "@steppe/runtime/code-cache";
import { letHeapGrow } from "@steppe/runtime/heap";
import { Figures, openRegion, openReplica, type ReplicaDeps, untilRaised } from "@steppe/server";
import { apply, DigestMismatchError } from "@steppe/state";
import { startWorkers } from "@steppe/worker";
import { announce } from "./announce.ts";
import { CertificateExpiry } from "./certificate-expiry.ts";
import type { LoadedConfig } from "./config/index.ts";
import { createLogger } from "./logger.ts";
import { onHangup, untilSignalled } from "./signals.ts";
import { startTracing } from "./tracer.ts";
import type { Measured } from "./worker-metrics.ts";

/** Runs a scheduling worker until SIGINT, SIGTERM or a fatal error. Resolves with the exit code. */
export async function runWorker({ config, warnings }: LoadedConfig): Promise<number> {
  if (config.nats === undefined) {
    throw new SteppeError("invalid", "a worker process requires NATS: set nats { servers = [...] } or -nats");
  }
  letHeapGrow();
  const logger = await createLogger(config.logLevel, config.logJson);
  for (const warning of warnings) logger.warn(warning);
  const [clock, random] = [createClock(), createRandom()];
  const signalled = untilSignalled(logger);
  const certificates = new CertificateExpiry({ nats: config.nats.tls, clock, logger });
  const measured: Measured = { figures: new Figures(clock), certificates };
  // Imported lazily, so that a worker without a port does not load the HTTP server.
  const metrics = config.worker.httpPort === undefined ? undefined : await import("./worker-metrics.ts");
  const reloadTls = await metrics?.serveWorkerMetrics(measured, { config, clock, logger });
  // Only the metrics port has something to reload: the NATS client rereads its certificates for each new connection.
  onHangup(logger, async () => await reloadTls?.());
  const { tracer, close: closeTracing } = await startTracing({ config, clock, random, logger });
  for (;;) {
    const end = await runOnce({ config, clock, random, logger, tracer, measured }, signalled);
    // A worker stores nothing, so a restart recovers from both errors. State digests differ if NATS came back with an
    // older log and accepted writes before the servers noticed. That lasts until the servers have rebuilt the log.
    if (end instanceof LogGapError || end instanceof DigestMismatchError) {
      logger.warn({ err: end }, "restarting the worker on the region's current log");
      await clock.after(RESTART_MS);
      continue;
    }
    if (typeof end !== "string") logger.error({ err: end }, "fatal error; stopping the worker");
    certificates.close();
    await closeTracing();
    logger.info("worker stopped");
    return typeof end === "string" ? 0 : 1;
  }
}

/** The delay before a worker restarts, which gives the region time to rebuild its log. */
const RESTART_MS = 1000;
const RAISE_SLOW_MS = 3000;
const NOT_RAISED = `not scheduling: waiting until the region's servers run Steppe ${OLDEST_PEER.release} or later`;

interface RunDeps extends Pick<ReplicaDeps, "config" | "clock" | "random" | "logger"> {
  readonly tracer: Tracer | undefined;
  readonly measured: Measured;
}

/** Runs one worker. Resolves with the name of the signal, or the fatal replica error, that ended it. */
async function runOnce(deps: RunDeps, signalled: Promise<string>): Promise<string | Error> {
  const { config, clock, random, logger, tracer, measured } = deps;
  const meter = measured.figures;
  const fatal = Promise.withResolvers<Error>();
  const opening = openReplica({ config, openRegion, apply, clock, random, logger, meter, onFatal: fatal.resolve });
  const opened = await Promise.race([signalled, opening]);
  if (typeof opened === "string") return opened;
  const { replica, bus } = opened;
  const slow = new AbortController();
  void pause(clock, RAISE_SLOW_MS, slow.signal).then((isSlow) => isSlow && logger.warn({}, NOT_RAISED));
  const early = await Promise.race([signalled, fatal.promise, untilRaised(replica).catch(() => fatal.promise)]);
  slow.abort();
  if (early !== undefined) {
    await replica.close();
    return early;
  }
  const workers = startWorkers(
    { count: 1, types: config.server.enabledSchedulers },
    { name: `${config.name}.${config.region}`, replica, bus, clock: replica.clock, random, logger, meter, tracer },
  );
  measured.running = { replica, workers };
  announce(logger, { name: config.name, region: config.region }, "worker started");
  saveCodeCache();
  const end = await Promise.race([signalled, fatal.promise]);
  measured.running = undefined;
  await workers.stop();
  await replica.close();
  return end;
}
