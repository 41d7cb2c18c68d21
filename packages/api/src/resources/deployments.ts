import { isRegionalJob, SteppeError } from "@steppe/model";
import type { DeploymentPromoteRequest } from "@steppe/proto";
import { foundAt } from "@steppe/server";
import type { DeploymentView } from "@steppe/state";
import { allOf, may, ofThing } from "../access/rules.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { DEPLOYMENT_REPLY as reply } from "../http/job-replies.ts";
import { one, rows } from "../http/replies.ts";
import { needing } from "../http/shape.ts";
import { DEPLOYMENTS, deploymentOf } from "../lists/orders.ts";
import { chronological } from "../lists/paging.ts";
import { AllocationRow } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";
import { ALLOCATION_ROWS, foundAllocations } from "./allocations.ts";

interface OfDeployment {
  readonly DeploymentID: string;
}

const ofDeployment = ofThing(
  "deployment",
  (view, it: OfDeployment) => view.deployments.get(it.DeploymentID)?.deployment,
);
const BY_DEPLOYMENT = { subject: ({ DeploymentID }: OfDeployment) => DeploymentID };

export const deployments: Methods<"deployments"> = {
  get: {
    kind: "read",
    summary: "Read a deployment",
    access: ofDeployment("read-job"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/deployment/{id}", id: "DeploymentID", reply: one("Deployment", "deployment not found") },
    handle: ({ DeploymentID }, call) =>
      call.read({ kind: "deployment", id: required(DeploymentID) }, (view) => {
        const Deployment = view.deployments.get(DeploymentID)?.deployment;
        return foundAt(view, "deployments", Deployment?.ModifyIndex, { Deployment });
      }),
  },

  list: {
    kind: "list",
    summary: "List deployments",
    access: may("read-job"),
    rows: "Deployments",
    paging: { filter: "Deployment", order: chronological },
    merged: true,
    fromReplica: true,
    http: { route: "GET /v1/deployments", reply: rows("Deployments", "Deployment") },
    handle: (_, call) =>
      call.listTable("deployments", (view, page) => {
        const isAsked = call.isAsked("read-job");
        const where = (it: DeploymentView) => isAsked(it.deployment);
        return page(DEPLOYMENTS.chronological(view, call.query), { where, seen: deploymentOf, row: deploymentOf });
      }),
  },

  allocations: {
    kind: "list",
    summary: "List a deployment's allocations",
    access: ofDeployment("read-job"),
    rows: "Allocations",
    paging: false,
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/deployment/allocations/{id}", id: "DeploymentID", reply: ALLOCATION_ROWS },
    handle: ({ DeploymentID }, call) =>
      call.list({ kind: "deployment-allocations", id: required(DeploymentID) }, (view, page) => {
        const entry = view.deployments.get(DeploymentID);
        const index = entry?.deployment.CreateIndex ?? view.indexes.changedAt("deployments");
        return foundAllocations(
          view,
          page,
          [...(entry?.allocations ?? [])],
          index,
          (it) => new AllocationRow(view, it),
        );
      }),
  },

  promote: {
    kind: "write",
    summary: "Promote canaries",
    access: allOf(ofDeployment("submit-job", "promote-deployment"), (access, { Global }: DeploymentPromoteRequest) =>
      Global ? access.requireGlobal() : undefined,
    ),
    queueable: BY_DEPLOYMENT,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/deployment/promote/{id}",
      body: needing("DeploymentPromoteRequest", "DeploymentID"),
      check: sameId,
      reply,
    },
    async handle({ Write, DeploymentID, All, Groups, Global }, call, { view, globalWrites }) {
      const promoteHere = () =>
        call.write("PromoteDeployment", { Term: 0, DeploymentID: required(DeploymentID), All, Groups });
      if (!Global) return await promoteHere();
      if (!All) throw new SteppeError("invalid", "a global promotion is of all task groups, and requires All");
      const deployment = view.deployments.get(DeploymentID)?.deployment;
      const job = deployment && view.jobs.get(deployment.Namespace, deployment.JobID)?.job;
      if (deployment === undefined || job === undefined || !isRegionalJob(job)) {
        const Warnings = ["the job is not a multiregion job, so it was promoted in this region only"];
        return { ...(await promoteHere()), Warnings };
      }
      const { outcome, warnings } = await globalWrites.promote(Write, call, deployment);
      return { ...outcome, Warnings: [...warnings] };
    },
  },

  pause: {
    kind: "write",
    summary: "Pause or resume a deployment",
    access: ofDeployment("submit-job", "pause-deployment"),
    queueable: BY_DEPLOYMENT,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/deployment/pause/{id}",
      body: needing("DeploymentPauseRequest", "DeploymentID"),
      check: sameId,
      reply,
    },
    handle: ({ DeploymentID, Pause }, call) =>
      call.write("PauseDeployment", { DeploymentID: required(DeploymentID), Pause }),
  },

  fail: {
    kind: "write",
    summary: "Fail a deployment",
    access: ofDeployment("submit-job", "fail-deployment"),
    queueable: BY_DEPLOYMENT,
    authoritative: false,
    http: { route: "PUT|POST /v1/deployment/fail/{id}", id: "DeploymentID", reply },
    handle: ({ DeploymentID: id }, call) =>
      call.write("FailDeployment", { Term: 0, DeploymentID: required(id), StatusDescription: "", Rollback: false }),
  },

  unblock: {
    kind: "write",
    summary: "Unblock one region's deployment of a multiregion job",
    access: ofDeployment("submit-job", "unblock-deployment"),
    queueable: BY_DEPLOYMENT,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/deployment/unblock/{id}",
      body: needing("DeploymentWriteRequest", "DeploymentID"),
      check: sameId,
      reply,
    },
    handle: ({ DeploymentID }, call) => call.write("UnblockDeployment", { DeploymentID: required(DeploymentID) }),
  },

  setAllocHealth: {
    kind: "write",
    summary: "Mark allocations as healthy or unhealthy",
    access: ofDeployment("submit-job", "set-alloc-health-deployment"),
    queueable: BY_DEPLOYMENT,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/deployment/allocation-health/{id}",
      body: needing("DeploymentAllocHealthRequest", "DeploymentID"),
      check: sameId,
      reply,
    },
    handle({ DeploymentID, HealthyAllocationIDs, UnhealthyAllocationIDs }, call) {
      required(DeploymentID);
      if (HealthyAllocationIDs.length + UnhealthyAllocationIDs.length === 0) {
        throw new SteppeError("refused", "must specify at least one healthy/unhealthy allocation ID");
      }
      return call.write("SetAllocationHealth", { DeploymentID, HealthyAllocationIDs, UnhealthyAllocationIDs });
    },
  },
};

function required(id: string): string {
  if (id === "") throw new SteppeError("refused", "missing deployment ID");
  return id;
}

/** The body has to name the same deployment as the path. */
function sameId({ DeploymentID }: OfDeployment, { id }: HttpRequest): void {
  if (DeploymentID === "") throw new SteppeError("invalid", "DeploymentID must be specified");
  if (DeploymentID !== id) throw new SteppeError("invalid", "Deployment ID does not match");
}
