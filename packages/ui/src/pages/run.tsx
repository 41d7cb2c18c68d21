// A job file with its variables: planned first, then run.

import { useSignal } from "@preact/signals";
import { ApiError, type Job, type JobPlan } from "@steppe/api-client";
import { address, go, type JobName } from "../address.ts";
import { submissionOf } from "../api/job.ts";
import { api } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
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
    if (submission === undefined) return { source: JSON.stringify(job, null, 2), variables: "" };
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

interface Planned {
  readonly job: Job;
  readonly source: string;
  readonly variables: string;
  readonly plan: JobPlan;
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
            <Action tone="main" run={() => run(region, planned.value as Planned)}>
              Run in {listed(regionsOf(planned.value.job, region))}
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

function Plan({ planned: { job, plan } }: { readonly planned: Planned }) {
  const { Diff: diff, FailedTGAllocs, Warnings } = plan;
  return (
    <section class="card" aria-labelledby="plan" role="status">
      <h2 id="plan">Plan for {job.ID}</h2>
      {Warnings !== "" && <pre class="warn">{Warnings}</pre>}
      {FailedTGAllocs && Object.keys(FailedTGAllocs).length > 0 ? (
        <Waiting failures={FailedTGAllocs} />
      ) : (
        <p class="good">All allocations can be placed.</p>
      )}
      {diff && <Diff diff={diff} />}
    </section>
  );
}

async function planOf(region: string, source: string, variables: string): Promise<Planned> {
  const job = await jobOf(region, source, variables);
  const target = { region, query: { namespace: job.Namespace || "default" } };
  const plan = await api.call("PUT /v1/job/{id}/plan", { ...target, id: job.ID, body: { Job: job, Diff: true } });
  return { job, source, variables, plan };
}

/** JSON as the API has jobs is taken as it is; all else is for the server to read. */
async function jobOf(region: string, source: string, variables: string): Promise<Job> {
  if (isApiJson(source)) {
    const value = JSON.parse(source) as Job | { readonly Job: Job };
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

/** A multiregion job goes to all the regions that it names, whichever one it is sent to. */
function regionsOf({ Multiregion }: Job, sentTo: string): string[] {
  return Multiregion?.Regions?.length ? Multiregion.Regions.map(({ Name }) => Name) : [sentTo];
}

/** Only on top of what was planned: somebody else may have changed the job since. */
async function run(region: string, { job, source, variables, plan }: Planned): Promise<void> {
  const namespace = job.Namespace || "default";
  const Submission = { Source: source, Format: isApiJson(source) ? "json" : "hcl2", Variables: variables };
  const body = { Job: job, Submission, EnforceIndex: true, JobModifyIndex: plan.JobModifyIndex };
  await api.call("PUT /v1/jobs", { region, namespace, body });
  const regions = regionsOf(job, region);
  go(["jobs", `${job.ID}@${namespace}`], { region: regions.includes(region) ? region : regions[0] });
}
