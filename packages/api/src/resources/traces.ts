import { contextOfEvaluation, quote, SteppeError } from "@steppe/model";
import { type Span, SpanQuery, type TraceRequest, type TraceResponse } from "@steppe/proto";
import { namespaceOf } from "@steppe/server";
import { requireIn } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import { rows } from "../http/replies.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";
import { evaluationsOf, type Place, storedChanges, storedSpans } from "../traces/stored-spans.ts";
import { waitSpans } from "../traces/wait-spans.ts";
import { waterfall } from "../traces/waterfall.ts";

const reply = rows<TraceResponse>("Spans", "Span");

export const traces: Methods<"traces"> = {
  get: {
    kind: "read",
    summary: "Read the spans of a trace",
    access: (access, { Query, JobID }) => requireIn(access, JobID === "" ? "*" : namespaceOf(Query), ["read-job"]),
    // Each region has its own last change of a job. The newest is the job's.
    merged(responses) {
      const all = responses.map(({ response }) => response.Spans);
      const traceId = newest(all.flatMap(([first]) => first ?? []))?.TraceID;
      return { Spans: waterfall(all.flat().filter(({ TraceID }) => TraceID === traceId)) };
    },
    fromReplica: false,
    http: [
      { route: "GET /v1/trace/{id}", id: "TraceID", isSteppeOnly: true, reply },
      {
        route: "GET /v1/job/{id}/trace",
        name: "traces.ofJob",
        id: "JobID",
        isSteppeOnly: true,
        summary: "Read the trace of a job's last change",
        reply,
      },
      {
        route: "GET /v1/evaluation/{id}/trace",
        name: "traces.ofEvaluation",
        id: "EvalID",
        isSteppeOnly: true,
        summary: "Read the trace of an evaluation",
        reply,
      },
    ],
    async handle(request, call, region) {
      const { Meta } = await call.readTables(["evaluations", "allocations"], () => ({}));
      const place = { view: call.view, region: region.config.region, nowNs: call.clock.wallNs() };
      const TraceID = await traceIdOf(request, place, call, region);
      if (TraceID === undefined) return { Spans: [], Meta };
      const evaluations = evaluationsOf(place.view, TraceID);
      const stored = storedSpans(place, TraceID, evaluations);
      const workers = evaluations.flatMap(({ Worker }) => Worker || []);
      const recorded = (await region.gatherSpans?.(SpanQuery.create({ TraceID }), workers)) ?? [];
      const all = [...recorded, ...stored, ...waitSpans(evaluations, place, recorded)];
      // A caller can use one trace for the jobs of several namespaces.
      const Spans = all.filter((it) => call.allows("namespace", it.Namespace, "read-job"));
      return { Spans: waterfall(Spans), Meta };
    },
  },
};

async function traceIdOf(
  { TraceID, JobID, EvalID }: TraceRequest,
  place: Place,
  call: ReadCall,
  region: Region,
): Promise<string | undefined> {
  if (JobID !== "") {
    const recorded = (await region.gatherSpans?.(SpanQuery.create({ Namespace: call.namespace, JobID }), [])) ?? [];
    return newest([...recorded, ...storedChanges(place, call.namespace, JobID)])?.TraceID;
  }
  if (EvalID !== "") {
    const evaluation = place.view.evaluations.get(EvalID);
    if (evaluation === undefined || !call.allows("namespace", evaluation.Namespace, "read-job")) return undefined;
    return contextOfEvaluation(evaluation).TraceID;
  }
  if (/^[0-9a-f]{32}$/i.test(TraceID)) return TraceID.toLowerCase();
  throw new SteppeError("invalid", `Invalid trace ID ${quote(TraceID)}: expected 32 hexadecimal digits`);
}

function newest(spans: readonly Span[]): Span | undefined {
  return spans.toSorted((a, b) => a.StartTime - b.StartTime).at(-1);
}
