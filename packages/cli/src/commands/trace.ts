import {
  ApiError,
  type ExplainedTrace,
  explainTrace,
  ignoreApiError,
  readTrace,
  type Span,
  type Trace,
  type TraceTarget,
} from "@steppe/api-client";
import { commandText, escapeInvisible } from "@steppe/model/text";
import { type Api, apiCommand } from "../api/connection.ts";
import { findById, findJob } from "../api/find.ts";
import { NotFoundError } from "../api/not-found.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, shortId } from "../output/print.ts";
import { waterfall } from "../output/waterfall.ts";

/** A trace ID, alone or in the value of a `traceparent` header. */
const TRACE_ID = /^(?:00-)?([\da-f]{32})(?:-[\da-f]{16}-[\da-f]{2})?$/i;
const FORGOTTEN = "Traces are kept for a limited time";
const BY_HEADER = "For a write that failed, pass all 32 digits of its header Steppe-Trace-Id.";

export const trace = apiCommand({
  usage: "trace [options] JOB|EVALUATION|TRACE",
  description: `Draws the steps of a write as a waterfall, from the request until its allocations are healthy: each
  step's region, process and duration, what failed and why, and where the write waits now.

  Takes a job, for its last change, an evaluation, or a trace ID, which a write returns in the header
  Steppe-Trace-Id. A prefix is enough for a job or an evaluation, and it is sought in all regions unless
  -region names one.`,
  flags: {
    verbose: flag.switch("Show every step, with its start and with full names and IDs."),
    ...FORMAT_FLAGS,
  },
  maxNames: 1,
  async run({ api, flags, names: [name] }) {
    if (!name) throw new UsageError("JOB, EVALUATION or TRACE is required");
    const found = await findTrace(api.with({ region: api.connection.region || "*", stale: true }), name);
    if (await printFormatted(flags, found.spans, "Span")) return 0;
    const explained = await explainTrace(api, found);
    print(waterfall(explained, { width: process.stdout.columns || 80, verbose: flags.verbose }));
    const command = advice(explained);
    if (command !== undefined) print(escapeInvisible(`For details: ${command}`));
    return 0;
  },
});

async function findTrace(api: Api, name: string): Promise<Trace> {
  const { region, namespace } = api.connection;
  const traceId = TRACE_ID.exec(name)?.[1]?.toLowerCase();
  if (traceId !== undefined) {
    const found = await read(api, { of: "trace", id: traceId });
    if (found.spans.length > 0) return found;
  }
  // Before any search: a job whose write is queued, or that was purged, has a trace but is in no list.
  const job = { of: "job", id: name, region, namespace: namespace === "*" ? "default" : namespace } as const;
  const exact = await read(api, job).catch((error: unknown) => queuedWrite(api, job, error));
  if (exact.spans.length > 0) return exact;

  const target = await search(api, name);
  const found = target === undefined ? exact : await read(api, target);
  if (found.spans.length > 0) return found;
  const sought = escapeInvisible(target ? `${target.of} "${target.id}"` : (traceId ?? `"${name}"`));
  if (found.missing.length > 0)
    throw new Error(`no trace of ${sought} in the regions that answered; it may be in ${found.missing.join(", ")}`);
  if (target !== undefined) throw new Error(`no trace of ${sought}. ${FORGOTTEN}.`);
  if (traceId !== undefined)
    throw new Error(`trace ${traceId} not found. ${FORGOTTEN}, and shown only to a token that may read their job.`);
  const where = region === "*" ? "" : ` in region "${region}"`;
  throw new Error(`no job or evaluation matches ${sought}${where}\n${BY_HEADER}`);
}

/** If `error` is that of an unreachable region, another region may hold the job's write for it. */
async function queuedWrite(api: Api, job: TraceTarget, error: unknown): Promise<Trace> {
  if (!(error instanceof ApiError) || job.region === "*") throw error;
  const found = await readTrace(api, { ...job, region: "*" }).catch(ignoreApiError);
  const isAwaited = ({ Name, Waiting }: Span) => Name === "queue" && Waiting.split(/,? /).includes(job.region ?? "");
  if (found?.spans.some(isAwaited)) return found;
  throw error;
}

/** The job with this prefix, or else the evaluation. */
async function search(api: Api, prefix: string): Promise<TraceTarget | undefined> {
  const { region, namespace } = api.connection;
  const job = await findJob(api, prefix).catch(ignoreNotFound);
  if (job !== undefined) return { of: "job", id: job.ID, region, namespace: job.Namespace };
  if (!/^[\da-f-]+$/.test(prefix)) return undefined;
  const found = await findById(api.with({ namespace: namespace || "*" }), "evaluation", prefix).catch(ignoreNotFound);
  return found && { of: "evaluation", id: found.ID, region: found.Region ?? region, namespace: found.Namespace };
}

function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof NotFoundError)) throw error;
}

async function read(api: Api, target: TraceTarget): Promise<Trace> {
  try {
    return await readTrace(api, target);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.status === 403)
      throw new Error(
        `${error.message}\nA trace requires a token with the capability read-job in its job's namespace.`,
      );
    if (await hasTraces(api)) throw error;
    throw new Error(`the agent at ${api.connection.address} has no traces: it runs Nomad, or Steppe 0.4.0 or earlier`);
  }
}

/** Other agents take `/v1/job/web/trace` for the job "web/trace", or reject the region "*", so their error says little. */
function hasTraces(api: Api): Promise<boolean> {
  return api.call("GET /v1/trace/{id}", { id: "f".repeat(32), region: "" }).then(
    () => true,
    (error: unknown) => !(error instanceof ApiError && error.status === 404),
  );
}

/** The command that tells more about the step that has a reason, or else that has failed or waits. */
function advice({ spans, reasons }: ExplainedTrace): string | undefined {
  const stuck =
    spans.findLast((it) => reasons.has(it.ID)) ??
    spans.findLast((it) => it.AllocID !== "" && it.Error !== "") ??
    spans.findLast((it) => it.Waiting);
  if (stuck === undefined || (stuck.AllocID === "" && stuck.EvalID === "")) return undefined;
  const flags = { region: stuck.Region, namespace: stuck.Namespace };
  return stuck.AllocID === ""
    ? commandText("job status", flags, stuck.JobID)
    : commandText("alloc status", flags, shortId(stuck.AllocID));
}
