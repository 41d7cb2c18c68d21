import type { JobInput } from "../gen/bodies.ts";
import { ApiClient } from "./api-client.ts";
import { agentAt, DEFAULT_ADDRESS, isNode } from "./connect.ts";
import { type DeployOptions, deploy, type FinishedDeploy } from "./deploy.ts";
import { Failover } from "./failover.ts";
import type { ClientOptions } from "./options.ts";
import { RETRY_FOR_MS } from "./overload.ts";
import { type ClusterEvent, type EventOptions, events, type LogOptions, logs } from "./streams.ts";

/** A client of the HTTP API of Steppe or Nomad. A call that fails rejects with an `ApiError`. */
export class Client extends ApiClient {
  constructor(options: ClientOptions = {}) {
    const { address, tls = {}, retryForMs = RETRY_FOR_MS, env = isNode() ? process.env : {}, ...settings } = options;
    const fallback = env.NOMAD_ADDR || (isNode() ? DEFAULT_ADDRESS : location.origin);
    const agents = [address ?? fallback].flat().map((it) => agentAt(it, tls, env));
    if (agents.length === 0) throw new TypeError("address must name at least one agent");
    if (!(retryForMs >= 0)) throw new TypeError(`retryForMs must be a number of at least 0, got ${retryForMs}`);
    super({
      ...settings,
      region: settings.region ?? env.NOMAD_REGION,
      namespace: settings.namespace ?? env.NOMAD_NAMESPACE,
      token: settings.token ?? env.NOMAD_TOKEN,
      transport: new Failover(agents, retryForMs).send,
    });
  }

  /** Registers a job, and waits for the result in all its regions. A deploy that fails resolves too: read `outcome`. */
  deploy(job: JobInput, options?: DeployOptions): Promise<FinishedDeploy> {
    return deploy(this, job, options);
  }

  /** Yields events as they happen. After a broken connection, it goes on without gaps or duplicates. */
  events(options?: EventOptions): AsyncGenerator<ClusterEvent, void> {
    return events(this, options);
  }

  /** Yields the lines of a task's output. */
  logs(allocationId: string, task: string, options?: LogOptions): AsyncGenerator<string, void> {
    return logs(this, allocationId, task, options);
  }
}
