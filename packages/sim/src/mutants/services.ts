// Mutants: servers with a deliberate bug, which the simulator's checks must catch. These send wrong responses.
import { type JobGetRequest, JobRegisterResponse } from "@steppe/proto";
import type { Implementations } from "@steppe/rpc";
import type { Life } from "../kernel/life.ts";

type Jobs = NonNullable<Implementations["region"]>["jobs"];

export function withJobs(real: Implementations, change: (jobs: Jobs) => Partial<Jobs>): Implementations {
  if (real.region === undefined) return real;
  const { jobs } = real.region;
  return { ...real, region: { ...real.region, jobs: { ...jobs, ...change(jobs) } } };
}

/** A consistent read is served from the local replica, without catching up with the log. */
export function serveStale(real: Implementations): Implementations {
  return withJobs(real, (jobs) => ({
    get: (request: JobGetRequest, call) => {
      const { Query } = request;
      const stale = Query === undefined ? Query : { ...Query, Consistent: false, AllowStale: true };
      return jobs.get({ ...request, Query: stale }, call);
    },
  }));
}

/** A registration that takes over 300 ms is acknowledged before it is committed. */
export function acknowledgeEarly(real: Implementations, life: Life): Implementations {
  return withJobs(real, (jobs) => ({
    register: (request, call) =>
      Promise.race([
        jobs.register(request, call),
        life.clock.after(300).then(() => JobRegisterResponse.create({ JobModifyIndex: 0 })),
      ]),
  }));
}

/** Streams to nodes leave out one change in three. */
export function loseAssignments(real: Implementations): Implementations {
  const { nodeAgents } = real;
  if (nodeAgents === undefined) return real;
  return {
    ...real,
    nodeAgents: {
      ...nodeAgents,
      async *watchAllocations(request, call) {
        let n = 0;
        for await (const message of nodeAgents.watchAllocations(request, call)) {
          n += 1;
          if (message.Full || n % 3 !== 0) yield message;
        }
      },
    },
  };
}

/** Nodes are not sent an allocation that was stopped while it was pending, so they never report its end. */
export function hideUnstarted(real: Implementations): Implementations {
  const { nodeAgents } = real;
  if (nodeAgents === undefined) return real;
  return {
    ...real,
    nodeAgents: {
      ...nodeAgents,
      async *watchAllocations(request, call) {
        for await (const message of nodeAgents.watchAllocations(request, call)) {
          const shown = message.Allocations.filter((it) => it.DesiredStatus === "run" || it.ClientStatus !== "pending");
          yield { ...message, Allocations: shown };
        }
      },
    },
  };
}
