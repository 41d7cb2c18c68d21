import type { JobRegions } from "@steppe/api-client";
import { JOB_STATUSES, JOB_TYPES } from "@steppe/model";
import { counted } from "@steppe/model/text";
import { useRef } from "preact/hooks";
import { address, choose, to } from "../address.ts";
import { type JobRow as Row, readJobRows } from "../api/job-rows.ts";
import { isAgentLost } from "../api/read.ts";
import { about } from "../api/regions.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { type RegionalReason, useListedReasons } from "../api/use-reasons.ts";
import { filterOf } from "../filter.ts";
import { listed } from "../listed.ts";
import { homeOf, liveRegions, namesOf } from "../multiregion.ts";
import { AllocationBar, JobBar } from "../parts/allocation-bar.tsx";
import { Choice } from "../parts/choice.tsx";
import { Copied } from "../parts/copied.tsx";
import { JobHealth, regionsInTrouble } from "../parts/job-health.tsx";
import { JobLink } from "../parts/job-link.tsx";
import { Missing } from "../parts/missing.tsx";
import { PageButtons, usePages } from "../parts/pages.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Search } from "../parts/search.tsx";
import { Table } from "../parts/table.tsx";
import { Ago } from "../parts/times.tsx";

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
        <Choice label="Status" all="any status" options={JOB_STATUSES} value={status} name="status" />
        <Choice label="Type" all="any type" options={JOB_TYPES} value={type} name="type" />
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
  const query = { filter, next_token: pages.token, include_children: withChildren };
  /** By page, the keys of its rows. */
  const shown = useRef<(readonly string[])[]>([]);
  const jobs = useLoaded(
    `${key} ${pages.token}`,
    async (signal) => {
      const earlier = shown.current.slice(0, pages.number - 1);
      const page = await readJobRows(region, query, new Set(earlier.flat()), signal);
      if (!signal.aborted) shown.current = [...earlier, page.rows.map((it) => it.key)];
      return page;
    },
    // Health also depends on other regions and on check results.
    { region, topics: ["Job", "Allocation", "Deployment"], everyMs: 5000 },
  );
  const { rows = [], nextToken = "", missing } = jobs.value ?? {};
  const reasonsOf = useListedReasons(
    rows.flatMap((row) => {
      const { ID, Namespace } = row.status;
      return regionsInTrouble(row).map((it) => ({ key: row.key, region: it, Namespace, ID }));
    }),
  );
  return (
    <section class="card" aria-label="Jobs">
      {withChildren && <h2>Child jobs</h2>}
      <Problem of={jobs} what="the jobs" />
      <Missing regions={missing} />
      {!withChildren && <Copied region={region} />}
      {jobs.value !== undefined && rows.length === 0 && (
        <p class="faint">{pages.number > 1 ? "No more jobs." : filter === "" ? "No jobs yet." : "No jobs found."}</p>
      )}
      {rows.length > 0 && (
        <Table heads={["Job", "Regions", "Status", "Allocations", "Type", ">Version", "Submitted"]}>
          {rows.map((row) => (
            <JobRow
              key={row.key}
              row={row}
              reasons={reasonsOf(row.key)}
              preferred={region === EVERYWHERE ? about.value.Region : region}
            />
          ))}
        </Table>
      )}
      <PageButtons pages={pages} nextToken={nextToken} what="the jobs" />
    </section>
  );
}

interface JobRowProps {
  readonly row: Row;
  readonly reasons: readonly RegionalReason[];
  /** The region whose page a multiregion job links to, if it can. */
  readonly preferred: string;
}

function JobRow({ row, reasons, preferred }: JobRowProps) {
  const { region, status, overall } = row;
  const { ID, Name, Namespace, Type, Version, SubmitTime, GroupCountSum, ChildStatuses } = status;
  const name = { region: (overall && homeOf(overall, preferred)) ?? region, namespace: Namespace, id: ID };
  return (
    <tr>
      <td>
        <JobLink name={name} text={Name} />
      </td>
      <td>{overall ? namesOf(overall.Regions).join(", ") : region}</td>
      <td>
        <JobHealth region={region} status={status} overall={overall} reasons={reasons} />
        {reasons.map(({ text, regions }) => (
          <div key={text} class="reason" title={text}>
            {overall && `${listed(regions)}: `}
            {text}
          </div>
        ))}
      </td>
      <td>
        {ChildStatuses !== null ? (
          <span class="faint">
            {counted(ChildStatuses.length, "child job")}
            {overall && ` in ${region}`}
          </span>
        ) : overall?.Status === "complete" ? (
          <span class="faint">all ended</span>
        ) : overall ? (
          <AllocationBar
            counts={new Map([[isAgentLost() ? "unknown" : "running", overall.Running]])}
            wanted={overall.Total}
          />
        ) : (
          <JobBar region={region} status={status} wanted={status.Stop ? 0 : GroupCountSum} />
        )}
      </td>
      <td>{Type}</td>
      <td class="right">{(overall && versionsOf(overall)) || Version}</td>
      <td>
        <Ago ns={SubmitTime} />
      </td>
    </tr>
  );
}

/** Each region numbers its versions itself. */
function versionsOf(job: JobRegions): string {
  return [...new Set(liveRegions(job).map(({ Job }) => Job?.Version))].join(", ");
}
