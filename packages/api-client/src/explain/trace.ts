import type { Span } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";

/** `id` is that of a trace, of a job (for its last change), or of an evaluation. */
export interface TraceTarget {
  readonly of: "trace" | "job" | "evaluation";
  readonly id: string;
  /** Where to look for the job or the evaluation. The default is all regions. */
  readonly region?: string | undefined;
  readonly namespace?: string | undefined;
}

export interface Trace {
  /** In the order of a waterfall. Empty if no region that answered knows the trace. */
  readonly spans: readonly Span[];
  /** The regions that did not answer, whose spans are missing. */
  readonly missing: readonly string[];
}

/** Reads a trace from all regions. */
export async function readTrace(api: ApiClient, target: TraceTarget, signal?: AbortSignal): Promise<Trace> {
  const { of, id, region = "*", namespace } = target;
  const options = { id, stale: true, ...(signal && { signal }), ...(namespace && { namespace }) };
  const { body: spans, missing } = await (of === "trace"
    ? api.reply("GET /v1/trace/{id}", { ...options, region: "*" })
    : api.reply(`GET /v1/${of}/{id}/trace`, { ...options, region }));
  const [first] = spans;
  if (of === "trace" || first === undefined) return { spans, missing };
  return await readTrace(api, { of: "trace", id: first.TraceID }, signal);
}
