import type { AllocListStub } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { to } from "../address.ts";
import { read, statusIn } from "../api/read.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Badge } from "./badge.tsx";
import { IdLink } from "./id-link.tsx";
import { JobLink } from "./job-link.tsx";
import { Missing } from "./missing.tsx";
import { PageButtons, usePages } from "./pages.tsx";
import { Problem } from "./problem.tsx";
import { Table } from "./table.tsx";
import { Ago } from "./times.tsx";

interface AllocationListProps {
  readonly region: string;
  readonly namespace: string;
  readonly filter: string;
  /** What tells that it may have changed. */
  readonly topic: string;
  readonly withJob?: boolean;
}

const PER_PAGE = 25;

export function AllocationList({ region, namespace, filter, topic, withJob = false }: AllocationListProps) {
  const key = `allocations ${region} ${namespace} ${filter}`;
  const pages = usePages(key);
  const query = { namespace, filter, per_page: PER_PAGE, next_token: pages.token, reverse: true };
  const list = useLoaded(`${key} ${pages.token}`, (signal) => read("GET /v1/allocations", { region, query, signal }), {
    region,
    topics: [topic],
  });
  const { body = [], nextToken = "", missing } = list.value ?? {};
  const withRegion = region === EVERYWHERE;
  const heads = [
    "Allocation",
    ...(withRegion ? ["Region"] : []),
    withJob ? "Job" : "Task group",
    "Status",
    "Tasks",
    "Node",
    ">Version",
    "Modified",
    "Logs",
  ];
  return (
    <>
      <Problem of={list} what="the allocations" />
      <Missing regions={missing} />
      {list.value && body.length === 0 && <p class="faint">No allocations found.</p>}
      {body.length > 0 && (
        <Table heads={heads}>
          {/* The servers sort by index, which says nothing across regions. */}
          {body
            .toSorted((a, b) => Number(b.CreateTime) - Number(a.CreateTime))
            .map((it) => (
              <Row key={it.ID} region={it.Region ?? region} allocation={it} withJob={withJob} withRegion={withRegion} />
            ))}
        </Table>
      )}
      <PageButtons pages={pages} nextToken={nextToken} what="the allocations" />
    </>
  );
}

interface RowProps {
  readonly region: string;
  readonly allocation: AllocListStub;
  readonly withJob: boolean;
  readonly withRegion: boolean;
}

function Row({ region, allocation, withJob, withRegion }: RowProps) {
  const { ID, Name, JobID, TaskGroup, ClientStatus, DesiredStatus, TaskStates, NodeID, NodeName } = allocation;
  const tasks = Object.entries(TaskStates ?? {});
  const [first] = tasks;
  const status = statusIn(region, ClientStatus);
  const isEnding = status === "running" && DesiredStatus !== "run";
  return (
    <tr>
      <td>
        <IdLink page="allocations" id={ID} region={region} /> <span class="faint">{/\[(\d+)\]$/.exec(Name)?.[0]}</span>
      </td>
      {withRegion && <td>{region}</td>}
      <td>{withJob ? <JobLink name={{ region, namespace: allocation.Namespace, id: JobID }} /> : TaskGroup}</td>
      <td>
        {isEnding ? <Badge status="pending">stopping</Badge> : <Badge status={status} />}{" "}
        {allocation.DeploymentStatus?.Canary && <Badge status="canary" />}
      </td>
      <td>
        {tasks.map(([task, { Restarts, Failed }]) => (
          <div key={task}>
            {task}
            {Restarts > 0 && <span class={Failed ? "bad" : "warn"}> {counted(Restarts, "restart")}</span>}
          </div>
        ))}
      </td>
      <td>
        <a href={to(["clients", NodeID], { region })}>{NodeName}</a>
      </td>
      <td class="right">{allocation.JobVersion}</td>
      <td>
        <Ago ns={allocation.ModifyTime} />
      </td>
      <td>{first && <a href={to(["allocations", ID, first[0], "logs"], { region })}>logs</a>}</td>
    </tr>
  );
}
