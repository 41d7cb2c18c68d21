import { SteppeError } from "@steppe/model";
import { type Evaluation, EvaluationStub, QueryOptions } from "@steppe/proto";
import { foundAt, inNamespace } from "@steppe/server";
import type { StateView } from "@steppe/state";
import { management, may, ofThing } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import { META_FIELDS, metaFields } from "../http/meta.ts";
import { isTrueParam, textParam } from "../http/params.ts";
import { fields, one, returning, rows } from "../http/replies.ts";
import { readWrite } from "../http/target.ts";
import { namespaceCounts } from "../lists/namespace-counts.ts";
import { EVALUATIONS } from "../lists/orders.ts";
import { chronological, createPager } from "../lists/paging.ts";
import { AllocationRow, shownEvaluation } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";
import { ALLOCATION_ROWS, foundAllocations } from "./allocations.ts";

/** The most evaluation IDs in one delete, as in Nomad. */
const DELETED_MAX = 7_281;

const ofEvaluation = ofThing("eval", (view, { EvalID }: { readonly EvalID: string }) => view.evaluations.get(EvalID));

export const evaluations: Methods<"evaluations"> = {
  get: {
    kind: "read",
    summary: "Read an evaluation",
    access: ofEvaluation("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/evaluation/{id}",
      id: "EvalID",
      params: { Related: ["related", isTrueParam, "Include related evaluations: previous, next and blocked."] },
      reply: one("Evaluation", "eval not found"),
    },
    handle: ({ EvalID, Related }, call) =>
      call.read({ kind: "evaluation", id: EvalID }, (view) => {
        const stored = view.evaluations.get(EvalID);
        const full = stored && Related ? { ...stored, RelatedEvals: related(view, stored) } : stored;
        return foundAt(view, "evaluations", stored?.ModifyIndex, { Evaluation: full && shownEvaluation(full) });
      }),
  },

  list: {
    kind: "list",
    summary: "List evaluations",
    access: may("read-job"),
    rows: "Evaluations",
    paging: { filter: "Evaluation", order: chronological },
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/evaluations",
      params: {
        JobID: ["job", textParam, "List only evaluations of this job."],
        Status: ["status", textParam, "List only evaluations with this status."],
      },
      reply: rows("Evaluations", "Evaluation"),
    },
    handle({ JobID, Status }, call) {
      if (call.query.Filter !== "" && (JobID !== "" || Status !== "")) {
        throw new SteppeError("invalid", "Filter expression cannot be used with other filter parameters");
      }
      const isAsked = call.isAsked("read-job");
      const where = (it: Evaluation) =>
        isAsked(it) && (JobID === "" || it.JobID === JobID) && (Status === "" || it.Status === Status);
      return call.listTable("evaluations", (view, page) => {
        const isOfOneJob = JobID !== "" && call.namespace !== "*";
        const all = isOfOneJob
          ? evaluationsOf(view, call.namespace, JobID)
          : EVALUATIONS.chronological(view, call.query);
        return page(all, { where, row: shownEvaluation });
      });
    },
  },

  count: {
    kind: "read",
    summary: "Count evaluations",
    access: may("read-job"),
    merged: (responses) => ({ Count: responses.reduce((sum, { response }) => sum + response.Count, 0) }),
    fromReplica: true,
    http: {
      route: "GET /v1/evaluations/count",
      otherParams: {
        filter: "Count only evaluations that match this expression.",
        prefix: "Count only evaluations whose ID has this prefix.",
      },
      reply: returning(
        { only: ["Count"], fields: META_FIELDS },
        ({ Count, Meta }) => `{"Count":${Count},${metaFields(Meta)}}`,
      ),
    },
    handle: (_, call) => call.readTables(["evaluations"], () => ({ Count: countOf(call) })),
  },

  allocations: {
    kind: "list",
    summary: "List the allocations that an evaluation placed",
    access: ofEvaluation("read-job"),
    rows: "Allocations",
    paging: false,
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/evaluation/{id}/allocations", id: "EvalID", reply: ALLOCATION_ROWS },
    handle: ({ EvalID }, call) =>
      call.list({ kind: "evaluation-allocations", id: EvalID }, (view, page) => {
        const evaluation = view.evaluations.get(EvalID);
        const job = evaluation && view.jobs.get(evaluation.Namespace, evaluation.JobID);
        const placed = [...(job?.allocations ?? [])].filter((it) => it.EvalID === EvalID);
        const index = evaluation?.CreateIndex ?? view.indexes.changedAt("evaluations");
        return foundAllocations(view, page, placed, index, (it) => new AllocationRow(view, it));
      }),
  },

  delete: {
    kind: "write",
    summary: "Delete evaluations; the evaluation broker must be paused",
    access: management,
    queueable: false,
    authoritative: false,
    http: {
      route: "DELETE /v1/evaluations",
      body: "EvaluationDeleteRequest",
      request: (http) => readWrite(http, "EvaluationDeleteRequest", "EvalDeleteRequest"),
      reply: fields("Count", "Index"),
    },
    async handle({ Write, EvalIDs, Filter }, call, { view }) {
      if (Filter !== "" && EvalIDs.length > 0) {
        throw new SteppeError("invalid", "evals cannot be deleted by both ID and filter");
      }
      if (Filter === "" && EvalIDs.length === 0) {
        throw new SteppeError("invalid", "evals must be deleted by either ID or filter");
      }
      if (EvalIDs.length > DELETED_MAX) {
        const text = `request includes ${EvalIDs.length} evaluation IDs, must be ${DELETED_MAX} or fewer`;
        throw new SteppeError("invalid", text);
      }
      const ids = Filter === "" ? EvalIDs : matching(call, Filter).map(({ ID }) => ID);
      const areUnknown = ids.every((id) => view.evaluations.get(id) === undefined);
      let [Count, Index] = [0, 0];
      // Write even if nothing matches, because only the state machine checks that the evaluation broker is paused.
      for (let at = 0; at === 0 || at < ids.length; at += DELETED_MAX) {
        const value = { EvalIDs: ids.slice(at, at + DELETED_MAX) };
        // Each batch needs its own request ID. Deleting an evaluation twice is harmless.
        const options = Write && { ...Write, RequestID: Write.RequestID && `${Write.RequestID}/${at}` };
        const outcome = await call.write("DeleteEvaluations", value, options);
        Count += outcome.Removed;
        Index = outcome.Index;
      }
      // Checked after the write, so that a retry of a successful delete gets the original response.
      if (Filter === "" && Count === 0 && areUnknown) throw new SteppeError("refused", "eval not found");
      return { Count, Index };
    },
  },
};

export function evaluationsOf({ evaluations }: StateView, namespace: string, jobId: string): Evaluation[] {
  return [...(evaluations.ofJob(namespace, jobId)?.ids ?? [])].flatMap((id) => evaluations.get(id) ?? []);
}

function countOf(call: ReadCall): number {
  if (call.query.Filter !== "" || call.query.Prefix !== "") return matching(call, call.query.Filter).length;
  return call.view.evaluations.indexed(namespaceCounts).sum(inNamespace(call.query, call, "read-job"));
}

/** All evaluations that match the call's namespace, its prefix and the filter, without pagination. */
function matching(call: ReadCall, Filter: string): Evaluation[] {
  const page = createPager(QueryOptions.create({ Filter }), { filter: "Evaluation", order: chronological }, call.view);
  const all = EVALUATIONS.chronological(call.view, { Namespace: call.namespace, Prefix: call.query.Prefix });
  return page(all, { where: call.isAsked("read-job") }).items;
}

/** All evaluations linked to this one, transitively, as previous, next or blocked. */
function related(view: StateView, evaluation: Evaluation): EvaluationStub[] {
  const found = new Map<string, Evaluation>();
  const todo = [evaluation];
  for (let it = todo.pop(); it !== undefined; it = todo.pop()) {
    for (const id of [it.PreviousEval, it.NextEval, it.BlockedEval]) {
      const next = id === "" || found.has(id) ? undefined : view.evaluations.get(id);
      if (next === undefined) continue;
      found.set(id, next);
      todo.push(next);
    }
  }
  found.delete(evaluation.ID);
  return [...found.values()].map((it) => EvaluationStub.fromPartial(it));
}
