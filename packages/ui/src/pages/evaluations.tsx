import { EVALUATION_STATUSES, TRIGGERS } from "@steppe/model";
import { address, choose, type JobName } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { read } from "../api/read.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { useUnplaced } from "../api/use-reasons.ts";
import { filterOf } from "../filter.ts";
import { Badge } from "../parts/badge.tsx";
import { Choice } from "../parts/choice.tsx";
import { Copied } from "../parts/copied.tsx";
import { IdLink } from "../parts/id-link.tsx";
import { JobLink } from "../parts/job-link.tsx";
import { Missing } from "../parts/missing.tsx";
import { PageButtons, usePages } from "../parts/pages.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Search } from "../parts/search.tsx";
import { Table } from "../parts/table.tsx";
import { Ago } from "../parts/times.tsx";
import { UnplacedGroups } from "../parts/waiting.tsx";

/** What the scheduler was asked, newest first, and why something waits. */
export function Evaluations() {
  const { query } = address.value;
  const of = (name: string) => query.get(name) ?? "";
  const [region, status, trigger, search] = [of("region"), of("status"), of("trigger"), of("search")];
  const filter = filterOf({ "JobID contains": search, Status: status, TriggeredBy: trigger });
  return (
    <>
      <h1>Evaluations</h1>
      <search class="filters">
        <Search label="Search evaluations by job ID" value={search} onChange={(it) => choose({ search: it })} />
        <RegionChoice names={useRegionNames()} value={region} />
        <Choice label="Status" all="any status" options={EVALUATION_STATUSES} value={status} name="status" />
        <Choice label="Triggered by" all="any trigger" options={TRIGGERS.toSorted()} value={trigger} name="trigger" />
      </search>
      <section class="card" aria-label="Evaluations">
        <Copied region={region || EVERYWHERE} />
        <List region={region || EVERYWHERE} namespace="*" filter={filter} topic="Evaluation" withJob />
      </section>
    </>
  );
}

export function JobEvaluations({ name: { region, namespace, id } }: { readonly name: JobName }) {
  return (
    <section class="card" aria-label="Evaluations">
      <List
        region={region}
        namespace={namespace}
        filter={filterOf({ JobID: id })}
        topic={eventTopic("Evaluation", id)}
      />
    </section>
  );
}

interface ListProps {
  readonly region: string;
  readonly namespace: string;
  readonly filter: string;
  readonly topic: string;
  readonly withJob?: boolean;
}

function List({ region, namespace, filter, topic, withJob = false }: ListProps) {
  const key = `evaluations ${region} ${namespace} ${filter}`;
  const pages = usePages(key);
  const query = { namespace, filter, per_page: 25, next_token: pages.token, reverse: true };
  const loaded = useLoaded(
    `${key} ${pages.token}`,
    (signal) => read("GET /v1/evaluations", { region, query, signal }),
    {
      region,
      topics: [topic],
    },
  );
  const { body = [], nextToken = "", missing } = loaded.value ?? {};
  const unplacedOf = useUnplaced(region, body);
  return (
    <>
      <Problem of={loaded} what="the evaluations" />
      <Missing regions={missing} />
      {loaded.value && body.length === 0 && <p class="faint">No evaluations found.</p>}
      {body.length > 0 && (
        <Table
          heads={[
            "Evaluation",
            ...(withJob ? ["Job", "Region"] : []),
            "Status",
            "Triggered by",
            "Modified",
            "Description",
          ]}
        >
          {body.map((it) => (
            <tr key={it.ID}>
              <td>
                <IdLink page="evaluations" id={it.ID} region={it.Region ?? region} />
              </td>
              {withJob && (
                <>
                  <td>
                    <JobLink name={{ region: it.Region ?? region, namespace: it.Namespace, id: it.JobID }} />
                  </td>
                  <td>{it.Region ?? region}</td>
                </>
              )}
              <td>
                <Badge status={it.Status} />
              </td>
              <td class="nowrap">{it.TriggeredBy}</td>
              <td>
                <Ago ns={it.ModifyTime} />
              </td>
              <td>
                {it.StatusDescription}
                <UnplacedGroups unplaced={unplacedOf(it.ID)} />
              </td>
            </tr>
          ))}
        </Table>
      )}
      <PageButtons pages={pages} nextToken={nextToken} what="the evaluations" />
    </>
  );
}
