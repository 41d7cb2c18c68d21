// A job file with its variables: planned first, then run.

import { useSignal } from "@preact/signals";
import { ApiError, type Job, type ParsedJob, parse, stringify } from "@steppe/api-client";
import { useEffect } from "preact/hooks";
import { address, go, type JobName } from "../address.ts";
import { submissionOf } from "../api/job.ts";
import { type Plans, planEverywhere, type RegionalPlan } from "../api/plan.ts";
import { api } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { withoutDefaults } from "../diff-values.ts";
import { listed } from "../listed.ts";
import { Action } from "../parts/action.tsx";
import { Diff } from "../parts/diff.tsx";
import { Editor } from "../parts/editor.tsx";
import { Problem, reasonOf } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Waiting } from "../parts/waiting.tsx";
import { about } from "../regions.ts";

const TEMPLATE = `job "hello" {
  group "greeters" {
    count = 3

    task "greet" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-c", "while true; do date; sleep 5; done"]
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
`;

export function Run() {
  const names = useRegionNames();
  const region = address.value.query.get("region") || about.value.Region;
  return (
    <>
      <div class="title">
        <h1>Run a job</h1>
        <RegionChoice names={names} value={region} one />
      </div>
      <JobFile region={region} source={TEMPLATE} variables="" />
    </>
  );
}

interface DefinitionProps {
  readonly name: JobName;
  readonly version: number;
  readonly job: Job;
}

/** The text that a job was made from, to be changed; where only the job is known, its JSON. */
export function Definition({ name, version, job }: DefinitionProps) {
  const loaded = useLoaded(`submission ${name.region} ${name.namespace} ${name.id} ${version}`, async (signal) => {
    const submission = await submissionOf(name, version, signal);
    if (submission === undefined) return { source: stringify(job, 2), variables: "" };
    const flags = Object.entries(submission.VariableFlags ?? {}).map(
      ([key, value]) => `${key} = ${JSON.stringify(value)}`,
    );
    return {
      source: submission.Source,
      variables: [submission.Variables, ...flags].filter((it) => it !== "").join("\n"),
    };
  });
  if (loaded.value === undefined) return <Problem of={loaded} what="the definition" />;
  return <JobFile key={version} region={name.region} {...loaded.value} />;
}

interface Planned extends Plans {
  readonly job: ParsedJob;
  readonly source: string;
  readonly variables: string;
}

interface JobFileProps {
  readonly region: string;
  readonly source: string;
  readonly variables: string;
}

function JobFile({ region, source, variables }: JobFileProps) {
  const text = useSignal({ source, variables });
  const planned = useSignal<Planned | undefined>(undefined);
  const failure = useSignal<Error | undefined>(undefined);
  // A plan is also of the region that was chosen then.
  useEffect(() => {
    planned.value = undefined;
  }, [region]);
  const change = (changes: Partial<{ source: string; variables: string }>) => {
    text.value = { ...text.value, ...changes };
    // A plan is of the text that was planned.
    planned.value = undefined;
    failure.value = undefined;
  };
  const plan = async () => {
    failure.value = undefined;
    try {
      planned.value = await planOf(region, text.value.source, text.value.variables);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      failure.value = error;
    }
  };
  return (
    <>
      <section class="card" aria-label="Job file">
        <Editor label="Job file, in HCL or JSON" value={source} onChange={(it) => change({ source: it })} />
        <details open={variables !== ""}>
          <summary>Variables</summary>
          <label>
            HCL variables, one assignment per line
            <textarea
              class="mono"
              rows={4}
              spellcheck={false}
              placeholder={'count = 3\nimage = "web:2"'}
              onInput={({ currentTarget }) => change({ variables: currentTarget.value })}
            >
              {variables}
            </textarea>
          </label>
        </details>
        <p class="buttons">
          <Action tone={planned.value ? "plain" : "main"} run={plan}>
            Plan
          </Action>
          {planned.value && (
            <Action tone="main" run={() => run(planned.value as Planned)}>
              Run in {listed(planned.value.all.map((it) => it.region))}
            </Action>
          )}
        </p>
        {failure.value && (
          <pre class="problem" role="alert">
            {reasonOf(failure.value)}
          </pre>
        )}
      </section>
      {planned.value && <Plan planned={planned.value} />}
    </>
  );
}

function Plan({ planned: { job, region, plan, all } }: { readonly planned: Planned }) {
  const { Diff: diff, Warnings } = plan;
  const isNew = diff?.Type === "Added";
  const withDefaults = useSignal(false);
  return (
    <section class="card" aria-labelledby="plan" role="status">
      <h2 id="plan">Plan for {job.ID}</h2>
      {Warnings !== "" && <pre class="warn">{Warnings}</pre>}
      {all.map((it) => (
        <div key={it.region}>
          {all.length > 1 && <h3>In {it.region}</h3>}
          <Placement plan={it.plan} />
        </div>
      ))}
      {diff && all.length > 1 && <h3>Changes in {region}</h3>}
      {isNew && (
        <label class="check">
          <input
            type="checkbox"
            checked={withDefaults.value}
            onChange={() => (withDefaults.value = !withDefaults.value)}
          />
          Show defaults
        </label>
      )}
      {diff && <Diff diff={isNew && !withDefaults.value ? withoutDefaults(diff, job) : diff} />}
    </section>
  );
}

function Placement({ plan }: Pick<RegionalPlan, "plan">) {
  if (plan instanceof Error) return <p class="warn">Not planned: {reasonOf(plan)}</p>;
  if (Object.keys(plan.FailedTGAllocs ?? {}).length > 0) return <Waiting failures={plan.FailedTGAllocs} />;
  return <p class="good">All allocations can be placed.</p>;
}

async function planOf(region: string, source: string, variables: string): Promise<Planned> {
  const job = await jobOf(region, source, variables);
  return { job, source, variables, ...(await planEverywhere(job, region)) };
}

/** JSON as the API has jobs is taken as it is; all else is for the server to read. */
async function jobOf(region: string, source: string, variables: string): Promise<ParsedJob> {
  if (isApiJson(source)) {
    const value = parse(source) as Job | { readonly Job: Job };
    return "Job" in value ? value.Job : value;
  }
  const body = { JobHCL: source, Variables: variables, Canonicalize: false };
  return await api.call("PUT /v1/jobs/parse", { region, body });
}

function isApiJson(source: string): boolean {
  try {
    const value = JSON.parse(source) as object;
    return "ID" in value || "Job" in value;
  } catch {
    return false;
  }
}

/** Only on top of what was planned: somebody else may have changed the job since. */
async function run({ job, source, variables, region, plan }: Planned): Promise<void> {
  const namespace = job.Namespace || "default";
  const Submission = { Source: source, Format: isApiJson(source) ? "json" : "hcl2", Variables: variables };
  const body = { Job: job, Submission, EnforceIndex: true, JobModifyIndex: plan.JobModifyIndex };
  await api.call("PUT /v1/jobs", { region, namespace, body });
  go(["jobs", `${job.ID}@${namespace}`], { region });
}
