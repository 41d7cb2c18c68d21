import { type CallerAccess, orderBy } from "@steppe/model";
import type { ScalingPolicy, ScalingPolicyListStub } from "@steppe/proto";
import { foundAt, inNamespace, namespaceOf } from "@steppe/server";
import type { AccessRule } from "../access/rules.ts";
import { textParam } from "../http/params.ts";
import { one, rows } from "../http/replies.ts";
import { first } from "../lists/paging.ts";
import { policiesOf } from "../lists/scaling-policies.ts";
import type { ApiRequest } from "../messages.ts";
import type { Methods } from "../method.ts";
export const scaling: Methods<"scaling"> = {
  list: {
    kind: "list",
    summary: "List scaling policies",
    access: ofPolicies("list-scaling-policies"),
    rows: "Policies",
    paging: { filter: "ScalingPolicy", order: orderBy("ID") },
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/scaling/policies",
      params: {
        Job: ["job", textParam, "List only policies of this job."],
        Type: ["type", textParam, "List only policies of this type."],
      },
      reply: rows("Policies", "ScalingPolicyListStub"),
    },
    handle({ Job, Type }, call) {
      const wanted = inNamespace(call.query, {});
      const where = (it: ScalingPolicy) =>
        wanted(it.Namespace) &&
        maySee(call, it.Namespace, "list-scaling-policies") &&
        (Job === "" || it.Target.Job === Job) &&
        (Type === "" || it.Type === Type);
      return call.listTable("jobs", (view, page) => page(policiesOf(view, call.query.Prefix), { where, row: stubOf }));
    },
  },

  get: {
    kind: "read",
    summary: "Read a scaling policy",
    access: ofPolicies("read-scaling-policy"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/scaling/policy/{id}", id: "ID", reply: one("Policy", "policy not found", "ScalingPolicy") },
    handle: ({ ID }, call) =>
      call.read({ kind: "table", id: "jobs" }, (view) => {
        const isAsked = (it: ScalingPolicy) => it.ID === ID && maySee(call, it.Namespace, "read-scaling-policy");
        const Policy = first(policiesOf(view, ID).from(), 1, isAsked)[0];
        return foundAt(view, "jobs", Policy?.ModifyIndex, { Policy });
      }),
  },
};

/** Namespace `*` always passes, because the handler filters out the policies that the caller may not see. */
function ofPolicies(capability: string): AccessRule<ApiRequest> {
  return (access, { Query }) => {
    const namespace = namespaceOf(Query);
    if (namespace !== "*" && !maySee(access, namespace, capability)) access.require("namespace", namespace, capability);
  };
}

/** Requires either the scaling capability, or permission to list and read the jobs that contain the policies. */
function maySee(caller: Pick<CallerAccess, "allows">, namespace: string, capability: string): boolean {
  const has = (it: string) => caller.allows("namespace", namespace, it);
  return has(capability) || (has("list-jobs") && has("read-job"));
}

function stubOf({ ID, Enabled = true, Type, Target, CreateIndex, ModifyIndex }: ScalingPolicy): ScalingPolicyListStub {
  return { ID, Enabled, Type, Target, CreateIndex, ModifyIndex };
}
