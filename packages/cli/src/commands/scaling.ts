import { stringify } from "@steppe/api-client";
import { apiCommand } from "../api/connection.ts";
import { findJob } from "../api/find.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, shortId, tableOf } from "../output/print.ts";
import { formatTime } from "../output/time.ts";

export const events = apiCommand({
  usage: "job scaling-events [options] JOB",
  description: "Lists a job's recent scaling events, newest first.",
  flags: { verbose: flag.switch("Also show errors, messages, evaluation IDs and metadata.") },
  async run({ api, flags: { verbose }, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace: namespace } = await findJob(api, name);
    const { TaskGroups } = await api.call("GET /v1/job/{id}/scale", { id: ID, namespace });
    const all = Object.entries(TaskGroups ?? {})
      .flatMap(([group, { Events }]) => (Events ?? []).map((it) => ({ ...it, group })))
      .sort((a, b) => Number(b.Time) - Number(a.Time));
    const listed = tableOf(all, [
      ["Task Group", (it) => it.group],
      ["Count", (it) => it.Count ?? undefined],
      ["PrevCount", (it) => it.PreviousCount],
      ["Error", (it) => it.Error, verbose],
      ["Message", (it) => it.Message, verbose],
      ["Eval ID", (it) => it.EvalID ?? undefined, verbose],
      ["Meta", (it) => stringify(it.Meta ?? {}), verbose],
      ["Date", (it) => formatTime(it.Time)],
    ]);
    print(all.length === 0 ? "No events found" : listed);
    return 0;
  },
});

export const list = apiCommand({
  usage: "scaling policy list [options]",
  description: "Lists scaling policies.",
  flags: {
    job: flag.text("JOB", "Show only policies of this job."),
    type: flag.text("TYPE", "Show only policies of this type, such as horizontal."),
    verbose: flag.switch("Show full IDs."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const policies = await api.call("GET /v1/scaling/policies", { query: { job: flags.job, type: flags.type } });
    if (await printFormatted(flags, policies, "ScalingPolicyListStub")) return 0;
    const listed = tableOf(policies, [
      ["ID", (it) => shortId(it.ID, flags.verbose)],
      ["Enabled", (it) => it.Enabled],
      ["Type", (it) => it.Type],
      ["Target", (it) => targetText(it.Target)],
    ]);
    print(policies.length === 0 ? "No policies found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "scaling policy info [options] ID",
  description: "Shows a scaling policy. ID may be a prefix.",
  flags: { verbose: flag.switch("Show full IDs."), ...FORMAT_FLAGS },
  async run({ api, flags, names: [prefix] }) {
    if (prefix === undefined) throw new UsageError("ID is required");
    const found = (await api.call("GET /v1/scaling/policies")).filter(({ ID }) => ID.startsWith(prefix));
    if (found[0] === undefined || found.length > 1)
      throw new Error(`prefix "${prefix}" matches ${found.length} scaling policies, expected exactly one`);
    const policy = await api.call("GET /v1/scaling/policy/{id}", { id: found[0].ID });
    if (await printFormatted(flags, policy, "ScalingPolicy")) return 0;
    const about = facts([
      ["ID", shortId(policy.ID, flags.verbose)],
      ["Enabled", policy.Enabled ?? true],
      ["Target", targetText(policy.Target)],
      ["Min", policy.Min ?? undefined],
      ["Max", policy.Max ?? undefined],
    ]);
    print(about);
    printSection("Policy:", stringify(policy.Policy ?? {}, 4));
    return 0;
  },
});

function targetText(target: Readonly<Record<string, string>> | null): string {
  const parts = new Map(Object.entries(target ?? {}));
  return ["Namespace", "Job", "Group", "Task"]
    .flatMap((name) => (parts.has(name) ? `${name}:${parts.get(name)}` : []))
    .join();
}
