import { type JobSubmission, stringify, versionOf } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { monitorDeploy } from "../../api/deploy.ts";
import { findJob } from "../../api/find.ts";
import { printWarnings } from "../../api/monitor.ts";
import { queueableCommand } from "../../api/queue.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { jobDiff } from "../../output/diff.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";
import { MONITOR_FLAGS } from "../../shared-flags.ts";
import { changeDeployment } from "../deployment.ts";

export const history = apiCommand({
  usage: "job history [options] JOB",
  description: "Lists a job's versions, newest first.",
  flags: {
    p: flag.switch("Show the diff between each version and the previous one."),
    "diff-version": flag.number("N", "With -p, compare each version with this version instead."),
    "diff-tag": flag.text("TAG", "With -p, compare each version with the version that has this tag instead."),
    full: flag.switch("Also print each version's full definition as JSON."),
    version: flag.number("N", "Show only this version."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    const query = { diffs: flags.p, diff_version: flags["diff-version"], diff_tag: flags["diff-tag"] };
    const { Versions, Diffs } = await api.call("GET /v1/job/{id}/versions", { id: ID, namespace: Namespace, query });
    // The response has no diff for the version that the others are compared with.
    const compared = Versions.filter(({ Version, VersionTag }) =>
      query.diff_tag ? VersionTag?.Name !== query.diff_tag : Version !== query.diff_version,
    );
    const shown = Versions.map((job) => ({ job, diff: Diffs?.[compared.indexOf(job)] })).filter(
      ({ job }) => flags.version === undefined || job.Version === flags.version,
    );
    if (shown.length === 0) throw new Error(`version ${flags.version} of job "${ID}" not found`);
    const jobs = shown.map(({ job }) => job);
    if (await printFormatted(flags, flags.version === undefined ? jobs : jobs[0], "Job")) return 0;
    const texts = shown.map(({ job, diff }) => {
      const about = facts([
        ["Version", job.Version],
        ["Stable", job.Stable],
        ["Submit Date", formatTime(job.SubmitTime)],
        ...(job.VersionTag ? ([["Tag Name", job.VersionTag.Name]] as [string, string][]) : []),
      ]);
      const changed = diff === undefined ? "" : `\nDiff        =\n${jobDiff(diff, false)}`;
      return about + changed + (flags.full ? `\nFull        =\n${stringify(job, 4)}` : "");
    });
    print(texts.join("\n\n"));
    return 0;
  },
});

export const inspect = apiCommand({
  usage: "job inspect [options] JOB",
  description: `Prints a job as JSON, in the format that "steppe job run -json" reads. With -json or -t and no JOB, lists all
  jobs.`,
  flags: {
    version: flag.number("N", "Version to print. Default: the latest version."),
    hcl: flag.switch("Print the original job file instead."),
    "with-vars": flag.switch("With -hcl, also print the values of its HCL variables on standard error."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) {
      if (await printFormatted(flags, () => api.call("GET /v1/jobs"), "JobListStub")) return 0;
      throw new UsageError("JOB is required");
    }
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const current = await target.call("GET /v1/job/{id}", { id: ID });
    const version = flags.version ?? current.Version;
    if (flags.hcl) {
      const submission = await target.call("GET /v1/job/{id}/submission", { id: ID, query: { version } });
      print(submission.Source);
      if (flags["with-vars"]) printVariables(submission);
      return 0;
    }
    const { Versions } =
      flags.version === undefined
        ? { Versions: [current] }
        : await target.call("GET /v1/job/{id}/versions", { id: ID });
    const Job = Versions.find((it) => it.Version === version);
    if (Job === undefined) throw new Error(`version ${version} of job "${ID}" not found`);
    if (!(await printFormatted(flags, Job, "Job"))) print(stringify({ Job }, 4));
    return 0;
  },
});

/** Prints the variables in -var-file format on standard error, so that a pipe receives only the job file. */
function printVariables({ Variables, VariableFlags }: JobSubmission): void {
  const flags = Object.entries(VariableFlags ?? {}).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
  process.stderr.write(`\n${[...flags, Variables].filter((text) => text !== "").join("\n")}\n`);
}

export const revert = queueableCommand({
  usage: "job revert [options] JOB VERSION|TAG",
  description: "Reverts a job to an earlier version, which is registered as a new version.",
  flags: {
    global: flag.switch("Revert a multiregion job in all of its regions. VERSION is this region's version number."),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names: [name, version] }) {
    if (name === undefined || version === undefined) throw new UsageError("JOB and VERSION are required");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    const JobVersion = /^\d+$/.test(version) ? Number(version) : (await versionOf(target, ID, version)).Version;
    const body = { JobID: ID, JobVersion, Global: flags.global };
    const { EvalID, JobModifyIndex, Warnings } = await target.call("PUT /v1/job/{id}/revert", { id: ID, body });
    printWarnings(Warnings);
    // The version that the job returns to may not be a multiregion job.
    const job = flags.detach ? undefined : await target.jobs.get(ID, { stale: false });
    const deploy = { EvalID, JobModifyIndex, isGlobal: flags.global && !!job?.Multiregion };
    const code = job ? await monitorDeploy(target.with({ region: job.Region }), { ...deploy, job }, flags.verbose) : 0;
    if (flags.detach || EvalID === "") print(EvalID === "" ? `Job "${ID}" updated` : `Evaluation ID: ${EvalID}`);
    return code;
  },
});

export const promote = queueableCommand({
  usage: "job promote [options] JOB",
  description: "Promotes the canaries of a job's latest deployment, so that the remaining allocations are updated.",
  flags: {
    group: flag.texts("NAME", "Promote only this task group; repeatable. Default: all task groups."),
    global: flag.switch(
      "Promote this version of a multiregion job in all of its regions, each once its canaries are healthy.",
    ),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    if (flags.global && flags.group.length > 0) throw new UsageError("-global cannot be combined with -group");
    const { ID, Namespace } = await findJob(api, name);
    const deployment = await api.call("GET /v1/job/{id}/deployment", { id: ID, namespace: Namespace });
    if (deployment === null) throw new Error(`job "${ID}" has no deployment to promote`);
    const { group: Groups, global: Global } = flags;
    return await changeDeployment(api, deployment, "promote", { All: Groups.length === 0, Groups, Global }, flags);
  },
});

export const tag = queueableCommand({
  usage: "job tag apply -name NAME [options] JOB",
  description: `Tags a version of a job. A tagged version is never garbage collected, and you can revert to it by its
  tag.`,
  flags: {
    name: flag.text("NAME", "Name of the tag. Required."),
    description: flag.text("TEXT", "Description of the tag."),
    version: flag.number("N", "Version to tag. Default: the latest version."),
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined || !flags.name) throw new UsageError("JOB and -name are required");
    const { ID, Namespace: namespace } = await findJob(api, name);
    const { Version } =
      flags.version === undefined
        ? await api.call("GET /v1/job/{id}", { id: ID, namespace })
        : { Version: flags.version };
    const body = { Version, Description: flags.description };
    await api.call("PUT /v1/job/{id}/tag", { id: [ID, "versions", flags.name], namespace, body });
    print(`Job version ${Version} tagged with name "${flags.name}"`);
    return 0;
  },
});

export const untag = queueableCommand({
  usage: "job tag unset -name NAME [options] JOB",
  description: "Removes a tag from a version of a job.",
  flags: { name: flag.text("NAME", "Name of the tag. Required.") },
  async run({ api, flags, names: [name] }) {
    if (name === undefined || !flags.name) throw new UsageError("JOB and -name are required");
    const { ID, Namespace: namespace } = await findJob(api, name);
    await api.call("DELETE /v1/job/{id}/tag", { id: [ID, "versions", flags.name], namespace });
    print(`Tag "${flags.name}" removed from job "${ID}"`);
    return 0;
  },
});
