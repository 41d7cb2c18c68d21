import type { Evaluation, Span } from "@steppe/api-client";
import { counted, escapeInvisible } from "@steppe/model/text";
import { type Api, apiCommand } from "../api/connection.ts";
import { findById } from "../api/find.ts";
import { monitorEvaluation } from "../api/monitor.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { allocationTable } from "../output/allocations.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { failuresByGroup } from "../output/placement.ts";
import { facts, print, printSection, shortId, tableOf } from "../output/print.ts";
import { formatWhen } from "../output/time.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

/** The status is worth more than its trace, for which the server asks other processes. */
const TRACE_TIMEOUT_MS = 5_000;

export const status = apiCommand({
  usage: "eval status [options] EVALUATION",
  description: `Shows the status of an evaluation, the worker that processed it, its trace, the allocations that it
  placed, and the reasons for any placement failures.`,
  flags: {
    monitor: flag.switch(
      "Monitor the evaluation until it completes. Exits with 2 if an allocation could not be placed.",
    ),
    verbose: flag.switch("Show full IDs and timestamps."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("EVALUATION is required");
    const everywhere = api.with({ namespace: api.connection.namespace || "*" });
    const found = await findById(everywhere, "evaluation", name);
    const target = api.with({ namespace: found.Namespace });
    if (flags.monitor) return await monitorEvaluation(target, found.ID, flags.verbose);
    const evaluation = await target.call("GET /v1/evaluation/{id}", { id: found.ID });
    if (await printFormatted(flags, evaluation, "Evaluation")) return 0;
    const failures = failuresByGroup(evaluation);
    const [span, allocations] = await Promise.all([
      spanOf(target, found.ID),
      target.call("GET /v1/evaluation/{id}/allocations", { id: found.ID }),
    ]);
    const about = facts([
      ["ID", shortId(evaluation.ID, flags.verbose)],
      ["Create Time", formatWhen(evaluation.CreateTime, flags.verbose)],
      ["Modify Time", formatWhen(evaluation.ModifyTime, flags.verbose)],
      ["Status", evaluation.Status],
      ["Status Description", evaluation.StatusDescription || evaluation.Status],
      ["Type", evaluation.Type],
      ["TriggeredBy", evaluation.TriggeredBy],
      ["Job ID", evaluation.JobID],
      ["Namespace", evaluation.Namespace],
      ["Priority", evaluation.Priority],
      ["Placement Failures", failures.length > 0],
      ["Previous Eval", shortId(evaluation.PreviousEval, flags.verbose)],
      ["Next Eval", shortId(evaluation.NextEval, flags.verbose)],
      ["Blocked Eval", shortId(evaluation.BlockedEval, flags.verbose)],
      ...(span?.Process ? [["Worker", escapeInvisible(span.Process)] as const] : []),
      ...(span ? [["Trace ID", span.TraceID] as const] : []),
    ]);
    print(about);
    if (allocations.length > 0) printSection("Placed Allocations", allocationTable(allocations, flags.verbose));
    if (failures.length > 0) printSection("Failed Placements", failures.join("\n"));
    return 0;
  },
});

export const list = apiCommand({
  usage: "eval list [options]",
  description: "Lists evaluations, newest first. With -region '*', lists those of all regions.",
  flags: {
    job: flag.text("JOB", "Show only evaluations of this job."),
    status: flag.text(
      "STATUS",
      "Show only evaluations with this status: pending, complete, blocked, failed or canceled.",
    ),
    verbose: flag.switch("Show full IDs."),
    ...PAGE_FLAGS,
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const query = { job: flags.job, status: flags.status, ...pageQuery(flags), reverse: true };
    const evaluations = await api.call("GET /v1/evaluations", { query });
    if (await printFormatted(flags, evaluations, "Evaluation")) return 0;
    const listed = tableOf(evaluations, [
      ["Region", (it) => it.Region, api.connection.region === "*"],
      ["ID", (it) => shortId(it.ID, flags.verbose)],
      ["Priority", (it) => it.Priority],
      ["Triggered By", (it) => it.TriggeredBy],
      ["Job ID", (it) => it.JobID],
      ["Namespace", (it) => it.Namespace],
      ["Node ID", (it) => shortId(it.NodeID, flags.verbose)],
      ["Status", (it) => it.Status],
      ["Placement Failures", (it) => (it.Status === "blocked" ? "N/A - In Progress" : failures(it) > 0)],
    ]);
    print(evaluations.length === 0 ? "No evals found" : listed);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "eval delete [options] EVALUATION\neval delete -filter EXPRESSION -yes [options]",
  description: `Deletes evaluations, to recover from an outage. Pause the evaluation broker first:

    steppe operator scheduler set-config -pause-eval-broker`,
  flags: {
    filter: flag.text("EXPRESSION", "Delete all evaluations that match this filter expression."),
    yes: flag.switch("Confirm deletion by -filter. Without it, the matches are only counted."),
  },
  maxNames: 1,
  async run({ api, flags: { filter, yes }, names: [name] }) {
    if ((name === undefined) === (filter === undefined))
      throw new UsageError("exactly one of EVALUATION and -filter is required");
    if (filter !== undefined && !yes) {
      const { Count } = await api.call("GET /v1/evaluations/count", { query: { filter } });
      throw new Error(`${Count} evaluations match; add -yes to delete them`);
    }
    const body = name === undefined ? { Filter: filter } : { EvalIDs: [(await findById(api, "evaluation", name)).ID] };
    const { Count } = await api.call("DELETE /v1/evaluations", { body });
    print(`Successfully deleted ${counted(Count, "evaluation")}`);
    return 0;
  },
});

/** Best effort: Nomad lacks the route. */
async function spanOf(api: Api, id: string): Promise<Span | undefined> {
  const spans = await api.call("GET /v1/evaluation/{id}/trace", { id, timeoutMs: TRACE_TIMEOUT_MS }).catch(() => []);
  return spans.find(({ Name, EvalID }) => Name === "evaluation" && EvalID === id);
}

/** The number of groups that could not be placed. Nomad omits this field from lists. */
function failures(evaluation: Evaluation): number {
  const { FailedTGAllocs } = evaluation as { FailedTGAllocs?: object | null };
  return Object.keys(FailedTGAllocs ?? {}).length;
}
