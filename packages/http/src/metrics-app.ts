import { HTTP_STATUS, messageOf } from "@steppe/model";
import type { FastifyInstance } from "fastify";
import { createFastify } from "./create-fastify.ts";
import type { MetricsSnapshot } from "./deps.ts";
import type { HttpTls } from "./options.ts";
import { checkHost } from "./plugins/admission.ts";
import { metricsJson, PROMETHEUS_TYPE, prometheusText } from "./reply/metrics.ts";

export interface MetricsOptions {
  readonly tls: HttpTls | undefined;
  readonly hostNames: readonly string[];
  readonly hasAcls: boolean;
}

/** Serves only `/v1/metrics`, for a process that has no API. The caller makes it listen. */
export function buildMetricsApp(
  read: () => Promise<MetricsSnapshot>,
  { tls, hostNames, hasAcls }: MetricsOptions,
): FastifyInstance {
  const app = createFastify(tls);
  app.get("/v1/metrics", async ({ url, raw }, reply) => {
    try {
      checkHost(raw, hostNames, hasAcls);
    } catch (error) {
      return reply.code(HTTP_STATUS["permission-denied"]).send(messageOf(error));
    }
    const isText = new URL(url, "http://host").searchParams.get("format") === "prometheus";
    const chunks = (isText ? prometheusText : metricsJson)(await read());
    return reply.type(isText ? PROMETHEUS_TYPE : "application/json").send([...chunks].join(""));
  });
  return app;
}
