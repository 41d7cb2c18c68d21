import { type Clock, type Logger, messageOf, type Random, Tracer } from "@steppe/model";
import type { AgentConfig } from "./config/index.ts";
import { otlpTarget } from "./config/otlp-target.ts";
import type { OtlpExporter } from "./otlp-exporter.ts";

export interface Tracing {
  /** Undefined if tracing is off. */
  readonly tracer: Tracer | undefined;
  /** Sends the remaining spans to the collector, but does not wait long for it. Never rejects. */
  close(): Promise<void>;
}

interface TracingDeps {
  readonly config: Pick<AgentConfig, "name" | "region">;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The tracer of a process: a server, a worker or a node agent. */
export async function startTracing(deps: TracingDeps): Promise<Tracing> {
  const { config, clock, random, logger } = deps;
  if (process.env.STEPPE_TRACING === "off") return { tracer: undefined, close: async () => undefined };
  // The variables may be meant for other programs, so a value that cannot be used does not stop this one.
  const exporter = await startExporter(deps).catch((error: unknown) => {
    logger.warn({ reason: messageOf(error) }, "spans are not exported");
    return undefined;
  });
  const tracer = new Tracer({ region: config.region, process: config.name, clock, random, logger, exporter });
  return { tracer, close: async () => await exporter?.close() };
}

async function startExporter({ config, clock, logger }: TracingDeps): Promise<OtlpExporter | undefined> {
  const target = otlpTarget(process.env);
  if (target === undefined) return undefined;
  // Imported lazily, so that a process without a collector does not load the SDK.
  const { openOtlpExporter } = await import("./otlp-exporter.ts");
  const exporter = await openOtlpExporter(target, { config, clock, logger });
  logger.info(target, "exporting spans");
  return exporter;
}
