// The HTTP port of a worker process, which serves only its metrics.
import type { AddressInfo } from "node:net";
import { buildMetricsApp } from "@steppe/http";
import type { Clock, Logger } from "@steppe/model";
import type { Figures, Replica } from "@steppe/server";
import type { Workers } from "@steppe/worker";
import { metricsBody } from "./agent-information.ts";
import { jobGauges, workerReadings } from "./agent-readings.ts";
import type { CertificateExpiry } from "./certificate-expiry.ts";
import type { AgentConfig } from "./config/index.ts";
import { openTls, reloadTls } from "./tls.ts";

export interface Measured {
  readonly figures: Figures;
  readonly certificates: CertificateExpiry;
  /** Undefined while the worker opens the log. */
  running?: { readonly replica: Replica; readonly workers: Workers } | undefined;
}

interface WorkerMetricsDeps {
  readonly config: AgentConfig;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Listens until the process exits. Resolves with a function that reloads the certificates. */
export async function serveWorkerMetrics(measured: Measured, deps: WorkerMetricsDeps): Promise<() => Promise<void>> {
  const { clock, logger } = deps;
  const { tls, addresses, worker } = deps.config;
  // A worker makes no gRPC call, so its certificate need not name a server or a node agent.
  const config = { ...deps.config, tls: tls?.http ? { ...tls, rpc: false } : undefined };
  const identity = await openTls(config);
  const { figures, certificates } = measured;
  if (identity !== undefined) certificates.watch(identity);
  const readings = async () =>
    measured.running ? workerReadings(measured.running.replica, measured.running.workers) : [];
  const app = buildMetricsApp(
    () =>
      metricsBody({
        config,
        clock,
        figures,
        certificates,
        readings,
        jobGauges: () => jobGauges(undefined, config.name),
      }),
    {
      tls: identity && { identity, verifyClient: tls?.verifyHttpsClient === true },
      hostNames: config.http.hostNames,
      hasAcls: config.acl.enabled,
    },
  );
  await app.listen({ host: addresses.http, port: worker.httpPort ?? 0 });
  const { port } = app.server.address() as AddressInfo;
  logger.info({ host: addresses.http, port, tls: identity !== undefined }, "serving metrics");
  return async () => identity && (await reloadTls(config, identity, logger));
}
