import { ignoreApiError, type JobRegions, type JobStatus } from "@steppe/api-client";
import { address, choose, to, toJob } from "../address.ts";
import { read, statusIn } from "../api/read.ts";
import { EVERYWHERE, quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { counted } from "../counted.ts";
import { filterOf } from "../filter.ts";
import { AllocationBar, countBy } from "../parts/allocation-bar.tsx";
import { Choice } from "../parts/choice.tsx";
import { Copied } from "../parts/copied.tsx";
import { JobHealth } from "../parts/job-health.tsx";
import { Missing } from "../parts/missing.tsx";
import { PageButtons, usePages } from "../parts/pages.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Search } from "../parts/search.tsx";
import { Table } from "../parts/table.tsx";
import { Ago } from "../parts/times.tsx";

const PER_PAGE = 25;
const STATUSES = ["running", "pending", "dead"];
const TYPES = ["service", "batch", "system", "sysbatch"];

/** Jobs of all regions, those that changed last first. The servers filter them and cut them into pages. */
export function Jobs() {
  const { query } = address.value;
  const names = useRegionNames();
  const chosen = query.get("region") ?? "";
  const [search, status, type] = [query.get("search") ?? "", query.get("status") ?? "", query.get("type") ?? ""];
  const filter = filterOf({ "ID contains": search, Status: status, Type: type });
  return (
    <>
      <div class="title">
        <h1>Jobs</h1>
        <a class="button main" href={to(["jobs", "run"], { region: chosen })}>
          Run a job
        </a>
      </div>
      <search class="filters">
        <Search label="Search jobs by ID" value={search} onChange={(it) => choose({ search: it })} />
        <RegionChoice names={names} value={chosen} />
        <Choice label="Status" all="any status" options={STATUSES} value={status} name="status" />
        <Choice label="Type" all="any type" options={TYPES} value={type} name="type" />
      </search>
      <JobList region={chosen || EVERYWHERE} filter={filter} />
    </>
  );
}

interface JobListProps {
  readonly region: string;
  readonly filter: string;
  /** Also jobs that others launched. */
  readonly withChildren?: boolean;
}

export function JobList({ region, filter, withChildren = false }: JobListProps) {
  const key = `jobs ${region} ${filter}`;
  const pages = usePages(key);
  const query = { namespace: "*", per_page: PER_PAGE, filter, next_token: pages.token, include_children: withChildren };
  const jobs = useLoaded(
    `${key} ${pages.token}`,
    async (signal) => {
      const [list, multiregion] = await Promise.all([
        read("GET /v1/jobs/statuses", { region, query, signal }),
        quietApi.call("GET /v1/jobs/regions", { namespace: "*", signal }).catch(ignoreApiError),
      ]);
      return { ...list, multiregion };
    },
    // Health also depends on other regions and on check results.
    { region, topics: ["Job", "Allocation", "Deployment"], everyMs: 5000 },
  );
  const { body = [], nextToken = "", missing, multiregion } = jobs.value ?? {};
  return (
    <section class="card" aria-label="Jobs">
      {withChildren && <h2>Child jobs</h2>}
      <Problem of={jobs} what="the jobs" />
      <Missing regions={missing} />
      {!withChildren && <Copied region={region} />}
      {jobs.value !== undefined && body.length === 0 && (
        <p class="faint">{filter === "" ? "No jobs yet." : "No jobs found."}</p>
      )}
      {body.length > 0 && (
        <Table heads={["Job", "Region", "Status", "Allocations", "Type", ">Version", "Submitted"]}>
          {body.map((job) => (
            <JobRow
              key={`${job.Region} ${job.Namespace} ${job.ID}`}
              region={job.Region ?? region}
              job={job}
              overall={multiregion?.find(({ Namespace, ID }) => Namespace === job.Namespace && ID === job.ID)}
            />
          ))}
        </Table>
      )}
      <PageButtons pages={pages} nextToken={nextToken} what="the jobs" />
    </section>
  );
}

interface JobRowProps {
  readonly region: string;
  readonly job: JobStatus;
  readonly overall: JobRegions | undefined;
}

function JobRow({ region, job, overall }: JobRowProps) {
  const { ID, Name, Namespace, Type, Version, SubmitTime, Allocs, GroupCountSum, ChildStatuses } = job;
  return (
    <tr>
      <td>
        <a href={toJob({ region, namespace: Namespace, id: ID })}>{Name}</a>
        {Namespace !== "default" && <span class="faint"> {Namespace}</span>}
      </td>
      <td>{region}</td>
      <td>
        <JobHealth region={region} status={job} overall={overall} />
      </td>
      <td>
        {ChildStatuses === null ? (
          <AllocationBar
            counts={countBy(Allocs ?? [], ({ ClientStatus }) => statusIn(region, ClientStatus))}
            wanted={GroupCountSum}
          />
        ) : (
          <span class="faint">{counted(ChildStatuses.length, "child job")}</span>
        )}
      </td>
      <td>{Type}</td>
      <td class="right">{Version}</td>
      <td>
        <Ago ns={SubmitTime} />
      </td>
    </tr>
  );
}
