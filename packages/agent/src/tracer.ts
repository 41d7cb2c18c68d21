import { type Clock, type Logger, type Random, Tracer } from "@steppe/model";
import type { AgentConfig } from "./config/index.ts";

export interface Tracing {
  readonly tracer: Tracer;
  close(): Promise<void>;
}

interface TracingDeps {
  readonly config: Pick<AgentConfig, "name" | "region">;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The tracer of a process: a server, a worker or a node agent. */
export async function startTracing({ config, clock, random, logger }: TracingDeps): Promise<Tracing> {
  const tracer = new Tracer({ region: config.region, process: config.name, clock, random, logger });
  return { tracer, close: async () => undefined };
}
