import {
  ApiError,
  type Deployment,
  type Job as JobFields,
  type JobRegions,
  type JobStatusesJob,
} from "@steppe/api-client";
import { useRef } from "preact/hooks";
import { address, type JobName, readJobName, toJob } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { readBody } from "../api/read.ts";
import { about } from "../api/regions.ts";
import { quietApi } from "../api/request.ts";
import { useElsewhere } from "../api/use-elsewhere.ts";
import { isMissing, type Loaded, useLoaded } from "../api/use-loaded.ts";
import { useReasons } from "../api/use-reasons.ts";
import { filterOf } from "../filter.ts";
import { namesOf } from "../multiregion.ts";
import { Copied } from "../parts/copied.tsx";
import { Facts } from "../parts/facts.tsx";
import { JobHealth, regionsToAsk } from "../parts/job-health.tsx";
import { Problem } from "../parts/problem.tsx";
import { Reasons } from "../parts/reasons.tsx";
import { RegionChoice } from "../parts/region-choice.tsx";
import { Tabs } from "../parts/tabs.tsx";
import { Ago } from "../parts/times.tsx";
import { placeText } from "../place.ts";
import { JobEvaluations } from "./evaluations.tsx";
import { JobAllocations } from "./job/allocations.tsx";
import { Buttons } from "./job/buttons.tsx";
import { Definition } from "./job/definition.tsx";
import { Failovers } from "./job/failovers.tsx";
import { Groups } from "./job/groups.tsx";
import { Launch } from "./job/launch.tsx";
import { RegionsOfJob } from "./job/regions.tsx";
import { Rollout } from "./job/rollout.tsx";
import { Singleton } from "./job/singleton.tsx";
import { Versions } from "./job/versions.tsx";
import { JobList } from "./jobs.tsx";
import { JobLogs } from "./logs.tsx";
import { JobTrace } from "./trace.tsx";

interface LoadedJob {
  readonly job: JobFields;
  readonly status: JobStatusesJob;
  readonly deployment: Deployment | null;
}

const TABS = ["evaluations", "trace", "versions", "definition", "logs"];

/** One job: how it is, and what can be done to it. */
export function Job() {
  const { path, query } = address.value;
  const [, text = "", third = ""] = path;
  const tab = TABS.includes(third) ? third : "overview";
  const name = readJobName(text, query.get("region") || about.value.Region);
  const { region, id } = name;
  const loaded = useLoaded(`job ${region} ${text}`, (signal) => load(name, signal), {
    region,
    topics: ["Job", "Allocation", "Deployment", "Evaluation"].map((topic) => eventTopic(topic, id)),
  });
  useElsewhere(loaded, async (everywhere) => {
    const namespace = text.includes("@") ? name.namespace : "*";
    const jobs = await quietApi.call("GET /v1/jobs", { ...everywhere, namespace, query: { prefix: id } });
    const found = jobs.find(({ ID }) => ID === id);
    return found && toJob({ region: found.Region ?? region, namespace: found.Namespace, id }, path[2]);
  });
  const { value } = loaded;
  // A region that lacks the job, or has no copy here, may still be one of its regions.
  // That holds while another region's job loads.
  const mayHaveRegions = useRef(false);
  if (value ?? loaded.error) mayHaveRegions.current = Boolean(value?.job.Multiregion ?? loaded.error);
  const regions = useRegions(name, mayHaveRegions.current);
  const overall = regions.value ?? undefined;
  const isKnown = overall !== undefined || (value !== undefined && (!value.job.Multiregion || regions.value === null));
  const subject = { region, status: value?.status, overall };
  const reasons = useReasons(name, isKnown ? regionsToAsk(subject) : []);
  const reload = () => {
    loaded.reload();
    regions.reload();
  };
  return (
    <>
      <div class="title">
        <h1>{value?.job.Name ?? id}</h1>
        <span class="faint">in {overall ? `namespace ${name.namespace}` : placeText(name)}</span>
        {isKnown && <JobHealth {...subject} reasons={reasons.filter((it) => it.rolledBack === undefined)} />}
        {(isKnown || (value && regions.error)) && (
          <Buttons name={name} status={value?.status} overall={overall} reload={reload} />
        )}
      </div>
      <Tabs
        label="Job sections"
        tabs={["overview", ...TABS].map((it) => ({
          name: it,
          href: toJob(name, it === "overview" ? undefined : it),
          isHere: it === tab,
        }))}
      />
      {regions.error && !loaded.error && <Problem of={regions} what="the regions" />}
      {tab === "overview" && <Reasons reasons={reasons} withRegions={overall !== undefined} />}
      {tab === "overview" && overall && (
        <>
          {overall.Singleton && <Singleton name={name} job={overall} singleton={overall.Singleton} reload={reload} />}
          <RegionsOfJob name={name} job={overall} />
          {overall.Failover && <Failovers job={overall} />}
        </>
      )}
      {overall && (
        <div class="filters">
          <h2>In region</h2>
          <RegionChoice names={[...new Set([...namesOf(overall.Regions), region])]} value={region} one />
        </div>
      )}
      <Problem of={loaded} what="the job" gone={`${id} has been purged in ${placeText(name)}.`} />
      <Copied region={region} />
      {value && <Part key={region} tab={tab} name={name} value={value} overall={overall} reload={reload} />}
      {/* Also without the job: a draft outlives its purge. */}
      {tab === "definition" && (value || isMissing(loaded)) && <Definition key={region} name={name} job={value?.job} />}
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
  const { namespace, id } = name;
  const options = { ...name, signal };
  const [job, [status], deployment] = await Promise.all([
    readBody("GET /v1/job/{id}", options),
    readBody("POST /v1/jobs/statuses", { ...options, body: { Jobs: [{ ID: id, Namespace: namespace }] } }),
    readBody("GET /v1/job/{id}/deployment", options),
  ]);
  if (status === undefined) throw new ApiError(404, "job not found");
  return { job, status, deployment };
}

interface PartProps {
  readonly tab: string;
  readonly name: JobName;
  readonly value: LoadedJob;
  /** Undefined for a job of one region. */
  readonly overall: JobRegions | undefined;
  readonly reload: () => void;
}

function Part({ tab, name, value, overall, reload }: PartProps) {
  switch (tab) {
    case "evaluations":
      return <JobEvaluations name={name} />;
    case "trace":
      return <JobTrace name={name} />;
    case "versions":
      return <Versions name={name} current={value.job.Version} overall={overall} />;
    case "definition":
      return null;
    case "logs":
      return <JobLogs name={name} />;
    default:
      return <Overview name={name} value={value} overall={overall} reload={reload} />;
  }
}

function Overview({ name, value, overall, reload }: Omit<PartProps, "tab">) {
  const { job, status, deployment } = value;
  const isMultiregion = overall !== undefined;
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
      </section>
      {status.ChildStatuses === null ? (
        <>
          {deployment && <Rollout name={name} deployment={deployment} overall={overall} reload={reload} />}
          <Groups name={name} job={job} status={status} deployment={deployment} reload={reload} />
          <JobAllocations
            name={name}
            groups={(job.TaskGroups ?? []).map((group) => group.Name)}
            isMultiregion={isMultiregion}
          />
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
