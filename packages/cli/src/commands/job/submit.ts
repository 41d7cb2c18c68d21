import { existsSync, writeFileSync } from "node:fs";
import { type Job, type JobPlanResponse, ofJob, originOf } from "@steppe/api-client";
import { commandText } from "@steppe/model/text";
import { type Api, apiCommand } from "../../api/connection.ts";
import { monitorDeploy } from "../../api/deploy.ts";
import { regionsOfJob } from "../../api/job-regions.ts";
import { monitorChange } from "../../api/monitor.ts";
import { queueableCommand } from "../../api/queue.ts";
import { isSingleton } from "../../api/singleton.ts";
import type { Command } from "../../command.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { isLocalFile, JOB_FILE_FLAGS, type ReadJob, readJobFile } from "../../job-file/read-job-file.ts";
import { jobDiff } from "../../output/diff.ts";
import { printFormatted } from "../../output/formatted.ts";
import { regionsWithHealth } from "../../output/job-regions.ts";
import { failuresByGroup } from "../../output/placement.ts";
import { print, styled } from "../../output/print.ts";
import { MONITOR_FLAGS } from "../../shared-flags.ts";
import { checkWatchFlags, WATCH_FLAGS } from "../../watch/flags.ts";

const ABOUT_FILE = "FILE is a path, a URL, or - for standard input. The CLI parses it, not the agent.";
const UNCHANGED = `The job is unchanged, so its tasks are not replaced, even if their image or program was rebuilt.
To deploy new code, give the image a new tag, or run this command with -watch.`;

const RUN_FLAGS = {
  ...JOB_FILE_FLAGS,
  "check-index": flag.number(
    "N",
    `Register only if the job's modify index is N, as printed by "steppe job plan". 0 requires that the job does not exist.`,
  ),
  output: flag.switch("Print the job as JSON without registering it."),
  "preserve-counts": flag.switch("Keep the current counts of the job's task groups."),
  "preserve-resources": flag.switch("Keep the current resources of the job's tasks."),
  "policy-override": flag.switch("Accepted for compatibility with Nomad; Steppe has no Sentinel policies."),
  "eval-priority": flag.number("N", "Priority of the evaluation. Default: the job's priority."),
  wait: flag.switch(
    "Wait also for a job without a deployment: until a batch job has completed, or a service has started.",
  ),
  ...MONITOR_FLAGS,
  ...WATCH_FLAGS,
};

export const run = queueableCommand({
  usage: "job run [options] FILE",
  description: `Registers a new job or updates an existing one, and monitors its evaluation and deployment until they
  end. For a multiregion job, shows each region's progress until the result is known. For a singleton, waits until a
  region holds its lease, and monitors that region. ${ABOUT_FILE}

  Exit codes: 0 success in every region; 1 error, failed deployment, or a singleton that gets no lease; 2 an allocation
  could not be placed, or the rollout stands still, as when a region is unreachable.`,
  flags: RUN_FLAGS,
  async run({ api, flags, names: [path] }) {
    checkWatchFlags(flags);
    if (flags.wait && flags.detach) throw new UsageError("-wait cannot be combined with -detach");
    if (flags.watch) {
      if (!isLocalFile(path)) throw new UsageError("-watch requires the path of a job file");
      const { watchJob } = await import("../../watch/watch-job.ts");
      return await watchJob(api, path, flags, (target, job) => submit(target, job, flags));
    }
    const job = await readJobFile(path, flags);
    if (!flags.output) return await submit(ofJob(api, job.Job), job, flags);
    print(JSON.stringify({ Job: job.Job }, null, 4));
    return 0;
  },
});

/** Registers the job and monitors its deploy. Resolves with the exit code. */
async function submit(target: Api, { Job, Submission }: ReadJob, flags: Flags<typeof RUN_FLAGS>): Promise<number> {
  const body = {
    Job,
    Submission,
    EnforceIndex: flags["check-index"] !== undefined,
    JobModifyIndex: flags["check-index"] ?? 0,
    PreserveCounts: flags["preserve-counts"],
    PreserveResources: flags["preserve-resources"],
    PolicyOverride: flags["policy-override"],
    EvalPriority: flags["eval-priority"] ?? 0,
  };
  const reply = await target.reply("PUT /v1/jobs", { body });
  const { EvalID, EvalCreateIndex, JobModifyIndex, Warnings } = reply.body;
  if (Warnings) print(`${styled("yellow", "Job Warnings:")}\n${Warnings}\n`);
  // A new version has the index of its evaluation.
  if (JobModifyIndex < EvalCreateIndex && !Job.Stop) process.stderr.write(`${UNCHANGED}\n`);
  if (flags.detach) {
    await printRegions(target, Job);
    print(`Job registration successful${EvalID && `\nEvaluation ID: ${EvalID}`}`);
    return 0;
  }
  if (isSingleton(Job)) print("Job registration successful");
  // Nomad names no region, and has no status of all regions.
  const isGlobal = !!Job.Multiregion?.Regions?.length && reply.region !== "";
  const origin = originOf(target, Job, reply.region);
  if (flags.watch) {
    const change = { id: Job.ID, jobModifyIndex: JobModifyIndex, globalFrom: isGlobal ? reply.region : undefined };
    return await monitorChange(origin, change, { verbose: flags.verbose, hasTable: false });
  }
  const deploy = { job: Job, EvalID, JobModifyIndex, isGlobal, waits: flags.wait };
  const code = await monitorDeploy(origin, deploy, flags.verbose).finally(() => printRegions(target, Job));
  if (EvalID === "" && !isSingleton(Job)) print("Job registration successful");
  return code;
}

async function printRegions(api: Api, job: Pick<Job, "ID"> & { readonly Multiregion?: unknown }): Promise<void> {
  const regions = job.Multiregion ? await regionsOfJob(api, job.ID) : undefined;
  if (regions) print(`${styled("bold", "Regions")}\n${regionsWithHealth(regions)}\n`);
}

const planJob = apiCommand({
  usage: "job plan [options] FILE",
  description: `Shows what running a job file would change, without changing anything. ${ABOUT_FILE}

  Exit codes: 0 no allocations would be created or stopped; 1 some would; 255 error.`,
  flags: {
    ...JOB_FILE_FLAGS,
    diff: flag.negatable("Omit the diff against the registered job."),
    "policy-override": flag.switch("Accepted for compatibility with Nomad; Steppe has no Sentinel policies."),
    verbose: flag.switch("Expand the diff to include unchanged, added and deleted task groups and tasks."),
    "json-output": flag.switch("Print the plan as JSON."),
    t: flag.text("TEMPLATE", "Format the plan with a Go template."),
  },
  async run({ api, flags, names: [path] }) {
    const { Job } = await readJobFile(path, flags);
    const target = ofJob(api, Job);
    const body = { Job, Diff: flags.diff, PolicyOverride: flags["policy-override"] };
    const answer = await target.call("PUT /v1/job/{id}/plan", { id: Job.ID, body });
    const groups = Object.values(answer.Annotations?.DesiredTGUpdates ?? {});
    const isChange = groups.some((it) => it.Place + it.Stop + it.Migrate + it.DestructiveUpdate + it.Canary > 0);
    // Repeat the flags that decide which job the file stands for, and where it goes.
    const { region, namespace } = api.connection;
    const { json, var: variables, "var-file": files } = flags;
    const again = commandText(
      `job run -check-index ${answer.JobModifyIndex}`,
      {
        region,
        namespace,
        json,
        var: variables,
        "var-file": files,
        "hcl2-strict": !flags["hcl2-strict"] && "false",
        "consul-namespace": flags["consul-namespace"],
        "vault-namespace": flags["vault-namespace"],
      },
      path as string,
    );
    if (!(await printFormatted({ json: flags["json-output"], t: flags.t }, answer, "JobPlanResponse")))
      describe(answer, flags.verbose, again);
    return isChange ? 1 : 0;
  },
});

export const plan: Command = {
  ...planJob,
  // Errors exit with 255 instead of the usual 1, which here means that allocations would change.
  run: (args) =>
    planJob.run(args).catch((error: Error) => {
      process.stderr.write(`steppe job plan: ${error.message}\n`);
      return 255;
    }),
};

function describe(answer: JobPlanResponse, verbose: boolean, again: string): void {
  if (answer.Diff != null) print(`${jobDiff(answer.Diff, verbose)}\n`);
  print(styled("bold", "Scheduler dry-run:"));
  const failures = failuresByGroup(answer);
  if (failures.length === 0) print(styled("green", "- All tasks successfully allocated."));
  else print(`${styled("yellow", "- WARNING: Failed to place all allocations.")}\n  ${failures.join("\n  ")}`);
  if (answer.Failover) print([`\n${styled("bold", "Failover dry-run:")}`, ...answer.Failover].join("\n- "));
  if (answer.Warnings) print(`\n${styled("yellow", "Job Warnings:")}\n${answer.Warnings}`);
  const index = answer.JobModifyIndex;
  print(`\n${styled("bold", `Job Modify Index: ${index}`)}`);
  print(`To register the job only if it has not changed since this plan, run:\n\n    ${again}`);
}

export const validate = apiCommand({
  usage: "job validate [options] FILE",
  description: `Validates a job file without registering the job. ${ABOUT_FILE}

  Exit codes: 0 valid; 1 invalid, or another error.`,
  flags: JOB_FILE_FLAGS,
  async run({ api, flags, names }) {
    const { Job } = await readJobFile(names[0], flags);
    const { ValidationErrors, Warnings } = await ofJob(api, Job).call("PUT /v1/validate/job", { body: { Job } });
    if (Warnings) print(`${styled("yellow", "Job Warnings:")}\n${Warnings}\n`);
    const errors = ValidationErrors ?? [];
    if (errors.length === 0) {
      print(styled("bold", "Job validation successful"));
      return 0;
    }
    print(styled("red", "Job validation errors:"));
    for (const error of errors) print(`  * ${error}`);
    return 1;
  },
});

const EXAMPLE = `# steppe job run example.nomad.hcl
job "example" {
  # A "service" job runs until it is stopped, a "batch" job runs to completion, and a "system" job runs on every node.
  type = "service"

  group "web" {
    count = 1

    # Reserves a dynamic port on the node. Tasks read it from the environment variable NOMAD_PORT_http.
    network {
      port "http" {}
    }

    # Registers each allocation for service discovery. List them with: steppe service info example-web
    service {
      name     = "example-web"
      port     = "http"
      provider = "nomad"
    }

    task "server" {
      # raw_exec runs a program on the node, without isolation. For a container, use driver = "docker" with an image.
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "echo listening on $NOMAD_PORT_http; while true; do sleep 5; done"]
      }

      # Resources to reserve for the task: CPU in MHz, memory in MB.
      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
`;

/** Variables under this path hold job file templates, in their item "template". */
const TEMPLATES = "nomad/job-templates/";

export const init = apiCommand({
  usage: "job init [options] [FILE]",
  description: `Creates an example job file. The default name is example.nomad.hcl. An existing file is never
  overwritten.`,
  flags: {
    short: flag.switch("Omit the comments."),
    template: flag.text("NAME", `Use the job template stored in the variable ${TEMPLATES}NAME.`),
    "list-templates": flag.switch("List the stored job templates instead of creating a file."),
  },
  async run({ api, flags, names }) {
    if (flags["list-templates"]) {
      const templates = await api.call("GET /v1/vars", { query: { prefix: TEMPLATES } });
      for (const { Path } of templates) print(Path.slice(TEMPLATES.length));
      return 0;
    }
    const [path = "example.nomad.hcl"] = names;
    if (existsSync(path)) throw new UsageError(`${path} already exists; choose another FILE`);
    const example = flags.short ? EXAMPLE.replace(/^ *#.*\n/gm, "") : EXAMPLE;
    const content = flags.template === undefined ? example : await templateOf(api, flags.template);
    // "wx", because the check above misses a dangling link, and a file created while the template was fetched.
    writeFileSync(path, content, { flag: "wx" });
    print(`Example job file written to ${path}`);
    return 0;
  },
});

async function templateOf(api: Api, name: string): Promise<string> {
  const { Items } = await api.call("GET /v1/var/{id}", { id: TEMPLATES + name });
  if (Items?.template === undefined) throw new Error(`variable "${TEMPLATES}${name}" has no item "template"`);
  return Items.template;
}
