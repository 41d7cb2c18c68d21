import type { JobInput } from "../gen/bodies.ts";
import { ApiClient } from "./calls/api-client.ts";
import { type DeployOptions, deploy, type FinishedDeploy } from "./changes/deploy.ts";
import { type ClusterEvent, type EventOptions, events, type LogOptions, logs } from "./streams/streams.ts";
import { connectionOf } from "./transport/connect.ts";
import type { ClientOptions } from "./transport/options.ts";

/** A client of the HTTP API of Steppe or Nomad. A call that fails rejects with an `ApiError`. */
export class Client extends ApiClient {
  constructor(options: ClientOptions = {}) {
    super(connectionOf(options));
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
