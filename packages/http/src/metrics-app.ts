import type { FastifyInstance } from "fastify";
import { createFastify } from "./create-fastify.ts";
import type { MetricsSnapshot } from "./deps.ts";
import type { HttpTls } from "./options.ts";
import { metricsJson, PROMETHEUS_TYPE, prometheusText } from "./reply/metrics.ts";

/** Serves only `/v1/metrics`, for a process that has no API. The caller makes it listen. */
export function buildMetricsApp(read: () => Promise<MetricsSnapshot>, tls: HttpTls | undefined): FastifyInstance {
  const app = createFastify(tls);
  app.get("/v1/metrics", async ({ url }, reply) => {
    const isText = new URL(url, "http://host").searchParams.get("format") === "prometheus";
    const chunks = (isText ? prometheusText : metricsJson)(await read());
    return reply.type(isText ? PROMETHEUS_TYPE : "application/json").send([...chunks].join(""));
  });
  return app;
}
