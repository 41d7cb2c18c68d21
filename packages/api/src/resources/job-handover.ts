// An operator moves a singleton to another region.

import { successorsOf } from "@steppe/federation";
import { quote, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { Barrier, UpdateLease, WriteOptions } from "@steppe/proto";
import { isSingleton, jobKey } from "@steppe/state";
import { allOf, may } from "../access/rules.ts";
import { fields } from "../http/replies.ts";
import type { Methods } from "../method.ts";
import { singletonReports } from "../multiregion/singleton.ts";

export const jobHandover = {
  handover: {
    kind: "write",
    summary: "Hand a singleton over to another region: stop it, then start it there",
    access: allOf(may("submit-job"), (access) => access.requireGlobal()),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/handover",
      isSteppeOnly: true,
      id: "JobID",
      body: { name: "JobHandoverRequest", of: "JobHandoverRequest", without: ["ToHolder"] },
      reply: fields("Index"),
    },
    async handle(request, call, here) {
      const { view, config } = here;
      const { JobID, To, ToHolder } = request;
      const key = jobKey(call.namespace, JobID);
      // A no-op write that records the request ID in the log. A retry finds that ID, and does not move the job again.
      const remember = () => call.write("Barrier", Barrier.create());
      if (here.replica.state.outcomeOf(call.options?.RequestID ?? "") !== undefined) return await remember();
      const [job, lease, ballot] = [
        view.jobs.byKey.get(key)?.job,
        view.singletons.get(key),
        view.votes.get(key)?.Ballot,
      ];
      if (job === undefined && ballot === undefined) throw new SteppeError("not-found", "job not found");
      if (job !== undefined && !isSingleton(view, job)) throw invalid(`job ${quote(JobID)} is not a singleton`);
      if (lease?.Status === "stopping") throw invalid(`its lease is already ending: ${lease.Reason}`);
      if (lease?.Status !== "held" || lease.Ballot === undefined || job === undefined) {
        if (ballot === undefined || ballot.Released || ballot.Holder === config.region || ToHolder)
          throw invalid("no region holds its lease");
        if (here.isUnreachable(ballot.Holder))
          throw invalid(
            `its last holder, region ${quote(ballot.Holder)}, is unreachable; it moves when that lease expires`,
          );
        const Write = WriteOptions.create({ ...call.options, Region: ballot.Holder, Forwarded: false });
        await here.allRegions.services.jobs.handover({ ...request, Write, ToHolder: true }, call);
        return await remember();
      }

      const report = here.singletons.report(key);
      const regions = report.Regions;
      if (To === config.region) throw invalid(`region ${quote(To)} already holds its lease`);
      if (To !== "" && !regions.includes(To))
        throw invalid(`region ${quote(To)} is not in its multiregion block${didYouMean(To, regions)}`);
      const candidates = To === "" ? regions.filter((name) => name !== config.region) : [To];
      const others = await singletonReports(key, candidates, call, here);
      const [Successor] = successorsOf({ region: config.region, here: report, others });
      if (Successor === undefined) {
        const whyNot = (name: string) =>
          others.has(name) ? others.get(name)?.Obstacle || "it is draining" : "it does not respond";
        const reasons = candidates.map((name) => `region ${quote(name)} cannot take it: ${whyNot(name)}`);
        throw invalid(reasons.join("; ") || "it names no other region");
      }
      const Reason = `an operator handed it over to region ${quote(Successor)}`;
      const stop = {
        Namespace: call.namespace,
        JobID,
        Ballot: { ...lease.Ballot, Successor },
        Status: "stopping",
        Reason,
      };
      return await call.write("UpdateLease", UpdateLease.create(stop));
    },
  },
} satisfies Partial<Methods<"jobs">>;

function invalid(reason: string): SteppeError {
  return new SteppeError("invalid", `cannot hand the job over: ${reason}`);
}
