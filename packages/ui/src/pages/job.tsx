import { useSignal } from "@preact/signals";
import {
  ApiError,
  type Deployment,
  type Evaluation,
  type Job as JobFields,
  type JobRegions,
  type JobStatus,
} from "@steppe/api-client";
import { address, type JobName, readJobName, toJob } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { dispatch, restartAllocation, startAgain, stop } from "../api/job.ts";
import { isDark, readBody } from "../api/read.ts";
import { api, quietApi } from "../api/request.ts";
import { type Loaded, useLoaded } from "../api/use-loaded.ts";
import { counted } from "../counted.ts";
import { filterOf } from "../filter.ts";
import { Action } from "../parts/action.tsx";
import { Copied } from "../parts/copied.tsx";
import { Facts } from "../parts/facts.tsx";
import { JobHealth } from "../parts/job-health.tsx";
import { Problem } from "../parts/problem.tsx";
import { Tabs } from "../parts/tabs.tsx";
import { Ago } from "../parts/times.tsx";
import { Waiting } from "../parts/waiting.tsx";
import { about } from "../regions.ts";
import { JobAllocations } from "./job/allocations.tsx";
import { Groups } from "./job/groups.tsx";
import { RegionsOfJob } from "./job/regions.tsx";
import { Rollout } from "./job/rollout.tsx";
import { Singleton } from "./job/singleton.tsx";
import { Versions } from "./job/versions.tsx";
import { JobList } from "./jobs.tsx";
import { JobLogs } from "./logs.tsx";
import { Definition } from "./run.tsx";

export interface LoadedJob {
  readonly job: JobFields;
  readonly status: JobStatus;
  readonly deployment: Deployment | null;
  /** One that waits for room, if any does. */
  readonly blocked: Evaluation | undefined;
}

const TABS = ["versions", "definition", "logs"];

/** One job: how it is, and what can be done to it. */
export function Job() {
  const { path, query } = address.value;
  const [, text = "", tab = ""] = path;
  const name = readJobName(text, query.get("region") || about.value.Region);
  const { region, id } = name;
  const loaded = useLoaded(`job ${region} ${text}`, (signal) => load(name, signal), {
    region,
    topics: ["Job", "Allocation", "Deployment", "Evaluation"].map((topic) => eventTopic(topic, id)),
  });
  const { value } = loaded;
  // A region that lacks the job, or has no copy here, may still be one of its regions.
  const isMultiregion = Boolean(value?.job.Multiregion ?? loaded.error);
  const overall = useRegions(name, isMultiregion);
  const isHealthKnown = !isMultiregion || overall.value !== undefined;
  return (
    <>
      <div class="title">
        <h1>{value?.job.Name ?? id}</h1>
        {value && isHealthKnown && (
          <JobHealth region={region} status={value.status} overall={overall.value ?? undefined} />
        )}
        {value && <Buttons name={name} value={value} reload={loaded.reload} />}
      </div>
      <Problem of={loaded} what="the job" />
      <Copied region={region} />
      <Tabs
        label="Job sections"
        tabs={["overview", ...TABS].map((it) => ({
          name: it,
          href: toJob(name, it === "overview" ? undefined : it),
          isHere: it === (tab || "overview"),
        }))}
      />
      {overall.error && !loaded.error && <Problem of={overall} what="the regions" />}
      {overall.value?.Singleton && !TABS.includes(tab) && (
        <Singleton name={name} job={overall.value} singleton={overall.value.Singleton} reload={overall.reload} />
      )}
      {overall.value && !TABS.includes(tab) && <RegionsOfJob name={name} job={overall.value} />}
      {value && <Part tab={tab} name={name} value={value} reload={loaded.reload} />}
    </>
  );
}

/** Null for a job of one region. It polls, because no event announces check results or deliveries. */
function useRegions({ namespace, id }: JobName, isWanted: boolean): Loaded<JobRegions | null> {
  return useLoaded(
    `regions ${namespace} ${id} ${isWanted}`,
    async (signal) =>
      isWanted
        ? await quietApi.call("GET /v1/job/{id}/regions", { namespace, id, signal }).catch(nullIfNotFound)
        : null,
    isWanted ? { topics: [eventTopic("Job", id), eventTopic("Allocation", id)], everyMs: 2000 } : {},
  );
}

function nullIfNotFound(error: unknown): null {
  if (error instanceof ApiError && error.status === 404) return null;
  throw error;
}

async function load(name: JobName, signal: AbortSignal): Promise<LoadedJob> {
  const { region, namespace, id } = name;
  const options = { ...name, signal };
  const filter = `JobID == ${JSON.stringify(id)} and Status == "blocked"`;
  const [job, [status], deployment, [blocked]] = await Promise.all([
    readBody("GET /v1/job/{id}", options),
    readBody("POST /v1/jobs/statuses", { ...options, body: { Jobs: [{ ID: id, Namespace: namespace }] } }),
    readBody("GET /v1/job/{id}/deployment", options),
    readBody("GET /v1/evaluations", { region, signal, query: { namespace, filter, per_page: 1 } }),
  ]);
  if (status === undefined) throw new Error(`Job ${id} was not found in region ${region}.`);
  return { job, status, deployment, blocked };
}

interface PartProps {
  readonly tab: string;
  readonly name: JobName;
  readonly value: LoadedJob;
  readonly reload: () => void;
}

function Part({ tab, name, value, reload }: PartProps) {
  switch (tab) {
    case "versions":
      return <Versions name={name} current={value.job.Version} />;
    case "definition":
      return <Definition name={name} version={value.job.Version} job={value.job} />;
    case "logs":
      return <JobLogs name={name} />;
    default:
      return <Overview name={name} value={value} reload={reload} />;
  }
}

function Overview({ name, value, reload }: Omit<PartProps, "tab">) {
  const { job, status, deployment, blocked } = value;
  return (
    <>
      <section class="card" aria-label="Job details">
        <Facts
          of={{
            Region: name.region,
            Namespace: name.namespace,
            Type: job.Type,
            Version: job.Version,
            Priority: job.Priority,
            Datacenters: job.Datacenters?.join(", "),
            "Node pool": job.NodePool,
            Submitted: <Ago ns={job.SubmitTime} />,
            "Parent job": job.ParentID && <a href={toJob({ ...name, id: job.ParentID })}>{job.ParentID}</a>,
          }}
        />
        {blocked && <Waiting failures={blocked.FailedTGAllocs} />}
      </section>
      {status.ChildStatuses === null ? (
        <>
          {deployment && <Rollout name={name} deployment={deployment} reload={reload} />}
          <Groups name={name} job={job} status={status} reload={reload} />
          <JobAllocations name={name} groups={(job.TaskGroups ?? []).map((group) => group.Name)} />
        </>
      ) : (
        <>
          <Launch name={name} job={job} reload={reload} />
          <JobList region={name.region} filter={filterOf({ ParentID: name.id })} withChildren />
        </>
      )}
    </>
  );
}

/** Of jobs that others are launched from: by their clock, or by somebody who says with what. */
function Launch({ name, job: { ParameterizedJob }, reload }: { name: JobName; job: JobFields; reload: () => void }) {
  const given = useSignal<Readonly<Record<string, string>>>({});
  const payload = useSignal("");
  const { MetaRequired, MetaOptional, Payload = "forbidden" } = ParameterizedJob ?? {};
  const launch = async () => {
    if (ParameterizedJob) await dispatch(name, given.value, payload.value);
    else await api.call("PUT /v1/job/{id}/periodic/force", name);
    reload();
  };
  return (
    <section class="card" aria-labelledby="launch">
      <h2 id="launch">{ParameterizedJob ? "Parameterized job" : "Periodic job"}</h2>
      {[...(MetaRequired ?? []), ...(MetaOptional ?? [])].map((key) => (
        <label key={key}>
          {key} {MetaRequired?.includes(key) && <span class="faint">(required)</span>}
          <input
            spellcheck={false}
            onInput={({ currentTarget }) => {
              given.value = { ...given.value, [key]: currentTarget.value };
            }}
          />
        </label>
      ))}
      {Payload !== "forbidden" && (
        <label>
          Payload
          <textarea
            class="mono"
            rows={3}
            spellcheck={false}
            onInput={({ currentTarget }) => {
              payload.value = currentTarget.value;
            }}
          />
        </label>
      )}
      <p class="buttons">
        <Action tone="main" run={launch}>
          {ParameterizedJob ? "Dispatch" : "Launch now"}
        </Action>
      </p>
    </section>
  );
}

function Buttons({ name, value: { job, status }, reload }: Omit<PartProps, "tab">) {
  const act = (what: () => Promise<unknown>) => async () => {
    await what();
    reload();
  };
  if (isDark(name.region)) return <span class="faint">read-only</span>;
  const running = (status.Allocs ?? []).filter(({ ClientStatus }) => ClientStatus === "running");
  const restart = async () => {
    // One after the other, so that not all are away at once.
    for (const { ID } of running) await restartAllocation(name, ID);
  };
  return (
    <span class="buttons">
      {job.Stop ? (
        <>
          <Action tone="main" run={act(() => startAgain(name, job))}>
            Start
          </Action>
          <Action
            tone="danger"
            confirm={`Purge ${job.ID} and all its versions? This cannot be undone.`}
            run={act(() => stop(name, true))}
          >
            Purge
          </Action>
        </>
      ) : (
        <>
          <Action
            run={act(restart)}
            confirm={`Restart ${counted(running.length, "allocation")}, one at a time?`}
            disabled={running.length === 0}
          >
            Restart all
          </Action>
          <Action tone="danger" confirm={`Stop ${job.ID}?`} run={act(() => stop(name, false))}>
            Stop
          </Action>
        </>
      )}
    </span>
  );
}
