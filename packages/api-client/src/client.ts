import type { JobInput } from "../gen/bodies.ts";
import { ApiClient } from "./calls/api-client.ts";
import {
  type DrainOptions,
  drainNode,
  drainRegion,
  type FinishedDrain,
  type NodeDrainOptions,
} from "./changes/drains.ts";
import * as changes from "./changes/jobs.ts";
import { connectionWith, loginFor } from "./login/connect.ts";
import {
  type ClusterEvent,
  type EventOptions,
  events,
  type JobLogLine,
  type JobLogOptions,
  jobLogs,
  type LogOptions,
  logs,
} from "./streams/index.ts";
import type { ClientOptions } from "./transport/options.ts";

/** A client of the HTTP API of Steppe or Nomad. A call that fails rejects with an `ApiError`. */
export class Client extends ApiClient {
  constructor(options: ClientOptions = {}) {
    super(connectionWith(loginFor(options), options));
  }

  /** Registers a job, and waits for the result in all its regions. A deploy that fails resolves too: read `outcome`. */
  deploy(job: JobInput, options?: changes.DeployOptions): Promise<changes.FinishedDeploy> {
    return changes.deploy(this, job, options);
  }

  /** Changes nothing, and waits for the result of the job's last deploy, which may have ended already. */
  attach(id: string, options?: changes.AttachOptions): Promise<changes.FinishedDeploy> {
    return changes.attach(this, id, options);
  }

  /** Waits until the job's canaries are healthy, promotes them, and waits for the result. */
  promote(id: string, options?: changes.PromoteOptions): Promise<changes.FinishedDeploy> {
    return changes.promote(this, id, options);
  }

  /** Deploys an earlier version of a job again, and waits for the result. */
  revert(id: string, options?: changes.RevertOptions): Promise<changes.FinishedDeploy> {
    return changes.revert(this, id, options);
  }

  /** Sets a task group's count in one region, and waits for the result. */
  scale(id: string, group: string, count: number, options?: changes.WaitOptions): Promise<changes.FinishedDeploy> {
    return changes.scale(this, id, group, count, options);
  }

  /** Stops a job, and waits until its tasks have ended. */
  stop(id: string, options?: changes.StopOptions): Promise<changes.FinishedDeploy> {
    return changes.stop(this, id, options);
  }

  /** Launches a parameterized job, and waits until it has completed. */
  dispatch(id: string, options?: changes.DispatchOptions): Promise<changes.FinishedDeploy> {
    return changes.dispatch(this, id, options);
  }

  /** Moves a node's allocations to other nodes, and waits until they have stopped there. */
  drainNode(nodeId: string, options?: NodeDrainOptions): Promise<FinishedDrain> {
    return drainNode(this, nodeId, options);
  }

  /** Moves the jobs that have failover out of a region, and waits until they have left. `regions.undrain` ends it. */
  drainRegion(name: string, options?: DrainOptions): Promise<FinishedDrain> {
    return drainRegion(this, name, options);
  }

  /** Yields events as they happen. After a broken connection, it goes on without gaps or duplicates. */
  events(options?: EventOptions): AsyncGenerator<ClusterEvent, void> {
    return events(this, options);
  }

  /** Yields the lines of a task's output. */
  logs(allocationId: string, task: string, options?: LogOptions): AsyncGenerator<string, void> {
    return logs(this, allocationId, task, options);
  }

  /** Yields the lines of all tasks of a job, in all its regions. */
  jobLogs(id: string, options?: JobLogOptions): AsyncGenerator<JobLogLine, void> {
    return jobLogs(this, id, options);
  }
}
