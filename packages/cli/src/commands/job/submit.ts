import { existsSync, writeFileSync } from "node:fs";
import type { Job, JobPlan } from "@steppe/api-client";
import { type Api, apiCommand } from "../../api/connection.ts";
import { regionsOfJob } from "../../api/job-regions.ts";
import { monitorEvaluation } from "../../api/monitor.ts";
import { queueableCommand } from "../../api/queue.ts";
import type { Command } from "../../command.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { JOB_FILE_FLAGS, readJobFile } from "../../job-file/read-job-file.ts";
import { jobDiff } from "../../output/diff.ts";
import { printFormatted } from "../../output/formatted.ts";
import { regionsWithHealth } from "../../output/job-regions.ts";
import { failuresByGroup } from "../../output/placement.ts";
import { print, styled } from "../../output/print.ts";
import { MONITOR_FLAGS } from "../../shared-flags.ts";

const ABOUT_FILE = "FILE: a job file, a URL, or - for standard input. It is read here, not by the agent.";

export const run = queueableCommand({
  usage: "job run [options] FILE",
  description: `Registers a job, new or changed, and tells what comes of it until its deployment is over.
  Exit code 2: something could not be placed.
  ${ABOUT_FILE}`,
  flags: {
    ...JOB_FILE_FLAGS,
    "check-index": flag.number("N", `Only if the job's modify index is N, as "job plan" told it; 0 for a new job.`),
    output: flag.switch("Print the job as JSON, and register nothing."),
    "preserve-counts": flag.switch("Keep the counts that the job has now."),
    "preserve-resources": flag.switch("Keep what its tasks may use now."),
    "policy-override": flag.switch("Past soft policies."),
    "eval-priority": flag.number("N", "Priority of the evaluation, where it is not the job's."),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names }) {
    const { Job, Submission } = await readJobFile(names[0], flags);
    if (flags.output) {
      print(JSON.stringify({ Job }, null, 4));
      return 0;
    }
    const target = ofJob(api, Job);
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
    const { EvalID, Warnings } = await target.call("PUT /v1/jobs", { body });
    if (Warnings) print(`${styled("yellow", "Job Warnings:")}\n${Warnings}\n`);
    // Periodic jobs and those that wait for a dispatch start nothing now.
    if (EvalID === "" || flags.detach) {
      await printRegions(target, Job);
      print("Job registration successful");
      if (EvalID !== "") print(`Evaluation ID: ${EvalID}`);
      return 0;
    }
    const code = await monitorEvaluation(target, EvalID, flags.verbose);
    await printRegions(target, Job);
    return code;
  },
});

async function printRegions(api: Api, job: Pick<Job, "ID"> & { readonly Multiregion?: unknown }): Promise<void> {
  const regions = job.Multiregion ? await regionsOfJob(api, job.ID) : undefined;
  if (regions) print(`${styled("bold", "Regions")}\n${regionsWithHealth(regions)}\n`);
}

const planJob = apiCommand({
  usage: "job plan [options] FILE",
  description: `Tells what running a job file would change, and changes nothing.
  Exit code 0: no allocation would be made or stopped; 1: some would; 255: an error.
  ${ABOUT_FILE}`,
  flags: {
    ...JOB_FILE_FLAGS,
    diff: flag.negatable("Without the differences to the job that is there."),
    "policy-override": flag.switch("Past soft policies."),
    verbose: flag.switch("What stays as it is, too."),
    "json-output": flag.switch("The agent's answer as JSON."),
    t: flag.text("TEMPLATE", "The agent's answer by a Go template."),
  },
  async run({ api, flags, names: [path] }) {
    const { Job } = await readJobFile(path, flags);
    const target = ofJob(api, Job);
    const body = { Job, Diff: flags.diff, PolicyOverride: flags["policy-override"] };
    const answer = await target.call("PUT /v1/job/{id}/plan", { id: Job.ID, body });
    const groups = Object.values(answer.Annotations?.DesiredTGUpdates ?? {});
    const isChange = groups.some((it) => it.Place + it.Stop + it.Migrate + it.DestructiveUpdate + it.Canary > 0);
    if (!(await printFormatted({ json: flags["json-output"], t: flags.t }, answer)))
      describe(answer, path as string, flags.verbose);
    return isChange ? 1 : 0;
  },
});

export const plan: Command = {
  ...planJob,
  // Not the 1 of other commands, which is "something would change" here.
  run: (args) =>
    planJob.run(args).catch((error: Error) => {
      process.stderr.write(`steppe job plan: ${error.message}\n`);
      return 255;
    }),
};

function describe(answer: JobPlan, path: string, verbose: boolean): void {
  if (answer.Diff != null) print(`${jobDiff(answer.Diff, verbose)}\n`);
  print(styled("bold", "Scheduler dry-run:"));
  const failures = failuresByGroup(answer);
  if (failures.length === 0) print(styled("green", "- All tasks successfully allocated."));
  else print(`${styled("yellow", "- WARNING: Failed to place all allocations.")}\n  ${failures.join("\n  ")}`);
  if (answer.Failover) print([`\n${styled("bold", "Failover dry-run:")}`, ...answer.Failover].join("\n- "));
  if (answer.Warnings) print(`\n${styled("yellow", "Job Warnings:")}\n${answer.Warnings}`);
  const index = answer.JobModifyIndex;
  const again = `steppe job run -check-index ${index} ${path}`;
  print(`\n${styled("bold", `Job Modify Index: ${index}`)}`);
  print(`To run just this plan, and nothing if somebody changes the job before:\n\n    ${again}`);
}

export const validate = apiCommand({
  usage: "job validate [options] FILE",
  description: `Tells whether a job file would be taken. Exit code 1 when it would not.
  ${ABOUT_FILE}`,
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
  # Instances that run for good; "batch" jobs end, "system" jobs run on every node.
  type = "service"

  group "web" {
    count = 1

    # A port of the node, which is in the environment as NOMAD_PORT_http.
    network {
      port "http" {}
    }

    # How instances are told to others: steppe service info example-web
    service {
      name     = "example-web"
      port     = "http"
      provider = "nomad"
    }

    task "server" {
      # A program of the node. For containers: driver = "docker", with an image.
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "echo listening on $NOMAD_PORT_http; while true; do sleep 5; done"]
      }

      # What it may need: MHz and MB.
      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
`;

/** Variables here hold job files to begin with, in their item "template". */
const TEMPLATES = "nomad/job-templates/";

export const init = apiCommand({
  usage: "job init [options] [FILE]",
  description: "Writes a first job file, example.nomad.hcl unless named; none that exists is overwritten.",
  flags: {
    short: flag.switch("Without comments."),
    template: flag.text("NAME", `The one that is kept as variable ${TEMPLATES}NAME.`),
    "list-templates": flag.switch("Only list the names of those."),
  },
  async run({ api, flags, names }) {
    if (flags["list-templates"]) {
      const templates = await api.call("GET /v1/vars", { query: { prefix: TEMPLATES } });
      for (const { Path } of templates) print(Path.slice(TEMPLATES.length));
      return 0;
    }
    const [path = "example.nomad.hcl"] = names;
    if (existsSync(path)) throw new UsageError(`${path} is there already`);
    const example = flags.short ? EXAMPLE.replace(/^ *#.*\n/gm, "") : EXAMPLE;
    const content = flags.template === undefined ? example : await templateOf(api, flags.template);
    // The check above misses a dangling link, and a file made while the template was fetched.
    writeFileSync(path, content, { flag: "wx" });
    print(`Example job file written to ${path}`);
    return 0;
  },
});

async function templateOf(api: Api, name: string): Promise<string> {
  const { Items } = await api.call("GET /v1/var/{id}", { id: TEMPLATES + name });
  if (Items.template === undefined) throw new Error(`variable "${TEMPLATES}${name}" has no item "template"`);
  return Items.template;
}

/** Where the job file says, as with Nomad, else where the command line does. */
function ofJob(api: Api, { Region, Namespace }: Partial<Pick<Job, "Region" | "Namespace">>): Api {
  const { region, namespace } = api.connection;
  return api.with({ region: Region || region, namespace: Namespace || namespace });
}
