import type { Allocation as AllocationFields, Route } from "@steppe/api-client";
import { diagnoseAllocation } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { address, to, toJob } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { isDark, readBody, statusIn } from "../api/read.ts";
import { about } from "../api/regions.ts";
import { api, quietApi } from "../api/request.ts";
import { useElsewhere } from "../api/use-elsewhere.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { inRegion, REASONS_POLL_MS } from "../api/use-reasons.ts";
import { Action } from "../parts/action.tsx";
import { Badge } from "../parts/badge.tsx";
import { Copied } from "../parts/copied.tsx";
import { Facts } from "../parts/facts.tsx";
import { IdLink } from "../parts/id-link.tsx";
import { later } from "../parts/later.tsx";
import { Problem } from "../parts/problem.tsx";
import { Reasons } from "../parts/reasons.tsx";
import { Table } from "../parts/table.tsx";
import { Tabs } from "../parts/tabs.tsx";
import { Ago } from "../parts/times.tsx";
import { placeText } from "../place.ts";
import { hasEnded } from "./allocation/ended.ts";
import { Files } from "./allocation/files.tsx";
import { Ports, Services } from "./allocation/services.tsx";
import { terminalAddress } from "./allocation/terminal-address.ts";
import { TaskLogs } from "./logs.tsx";

const Plots = later(async () => (await import("./allocation/plots.tsx")).Plots);

/** No event announces that an allocation has been garbage collected. */
const COLLECTED_POLL_MS = 5000;

/** An allocation with its tasks: `allocations/ID`, `…/ID/TASK/logs`, `…/ID/fs/PATH`. */
export function Allocation() {
  const { path, query } = address.value;
  const [, id = "", second = "", third = ""] = path;
  const region = query.get("region") || about.value.Region;
  const loaded = useLoaded(
    `allocation ${region} ${id}`,
    (signal) => readBody("GET /v1/allocation/{id}", { id, region, signal }),
    { region, topics: [eventTopic("Allocation", id)], everyMs: COLLECTED_POLL_MS },
  );
  useElsewhere(loaded, async (everywhere) => {
    const [found] = await quietApi.call("GET /v1/allocations", { ...everywhere, query: { prefix: id, per_page: 1 } });
    return found && to(path.with(1, found.ID), { region: found.Region });
  });
  const value = loaded.value && { ...loaded.value, ClientStatus: statusIn(region, loaded.value.ClientStatus) };
  const tasks = Object.keys(value?.TaskStates ?? {});
  // `fs/logs` is a directory, unless a task is named `fs`.
  const isLogs = third === "logs" && (second !== "fs" || tasks.includes("fs"));
  const tab = isLogs ? `logs: ${second}` : second === "fs" ? "files" : "overview";
  const tabs = [
    { name: "overview", href: to(["allocations", id], { region }) },
    ...tasks.map((task) => ({ name: `logs: ${task}`, href: to(["allocations", id, task, "logs"], { region }) })),
    { name: "files", href: to(["allocations", id, "fs"], { region }) },
  ];
  return (
    <>
      <div class="title">
        <h1>{value?.Name ?? id.slice(0, 8)}</h1>
        {value && <Badge status={value.ClientStatus} />}
        {value && <Buttons region={region} allocation={value} reload={loaded.reload} />}
      </div>
      <Problem
        of={loaded}
        what="the allocation"
        gone="This allocation no longer exists: it has been garbage collected."
      />
      <Copied region={region} />
      {value?.NextAllocation && (
        <p class="notice">
          Allocation <a href={to(path.with(1, value.NextAllocation), { region })}>{value.NextAllocation.slice(0, 8)}</a>{" "}
          replaces this one.
        </p>
      )}
      {!loaded.isGone && (
        <Tabs label="Allocation sections" tabs={tabs.map((it) => ({ ...it, isHere: it.name === tab }))} />
      )}
      {value && tab === "overview" && <Overview region={region} allocation={value} />}
      {value && isLogs && <TaskLogs region={region} allocation={value} task={second} />}
      {value && tab === "files" && <Files region={region} allocation={value} path={path.slice(3)} />}
    </>
  );
}

interface PartProps {
  readonly region: string;
  readonly allocation: AllocationFields;
}

function Buttons({
  region,
  allocation: { ID, Namespace, ClientStatus },
  reload,
}: PartProps & { readonly reload: () => void }) {
  if (ClientStatus !== "running") return null;
  const place = placeText({ region, namespace: Namespace });
  const act = (route: Route, body: object, done: string) => async () => {
    await api.call(route, { id: ID, body, region });
    reload();
    return done;
  };
  return (
    <span class="buttons">
      <Action
        confirm={`Restart all tasks of this allocation in ${place}?`}
        run={act("PUT /v1/client/allocation/{id}/restart", { AllTasks: true }, "Restart requested.")}
      >
        Restart
      </Action>
      <Action
        tone="danger"
        confirm={`Stop this allocation in ${place}? The scheduler will replace it.`}
        run={act("PUT /v1/allocation/{id}/stop", {}, "Stop requested.")}
      >
        Stop
      </Action>
    </span>
  );
}

function Overview({ region, allocation }: PartProps) {
  const { ID, Job, JobID, Namespace, NodeID, NodeName, TaskGroup, ClientStatus } = allocation;
  const link = (page: "allocations" | "evaluations", id: string) =>
    id && <IdLink page={page} id={id} region={region} />;
  const { value: reasons = [] } = useLoaded(
    `reasons ${region} ${ID}`,
    (signal) => diagnoseAllocation(quietApi.with({ region, signal }), allocation),
    { everyMs: REASONS_POLL_MS },
  );
  return (
    <>
      <Reasons reasons={inRegion(region, reasons)} withRegions={false} />
      <section class="card" aria-label="Allocation details">
        <Facts
          of={{
            ID: <code>{ID}</code>,
            Job: <a href={toJob({ region, namespace: Namespace, id: JobID })}>{JobID}</a>,
            Version: Job?.Version,
            "Task group": TaskGroup,
            Region: region,
            Namespace,
            Node: <a href={to(["clients", NodeID], { region })}>{NodeName}</a>,
            Evaluation: link("evaluations", allocation.EvalID),
            Created: <Ago ns={allocation.CreateTime} />,
            Description: allocation.DesiredDescription || (isDark(region) ? "" : allocation.ClientDescription),
            Replaces: link("allocations", allocation.PreviousAllocation),
            "Follow-up evaluation": link("evaluations", allocation.FollowupEvalID),
            "Preempted by": link("allocations", allocation.PreemptedByAllocation),
          }}
        />
      </section>
      {ClientStatus === "running" && <Plots allocation={allocation} region={region} />}
      <Ports allocation={allocation} />
      {!hasEnded(allocation) && <Services region={region} allocation={allocation} />}
      {Object.keys(allocation.TaskStates ?? {}).map((task) => (
        <Task key={task} region={region} allocation={allocation} task={task} />
      ))}
    </>
  );
}

function Task({ region, allocation, task }: PartProps & { readonly task: string }) {
  const { ID, TaskStates, ClientStatus } = allocation;
  const state = new Map(Object.entries(TaskStates ?? {})).get(task);
  if (state === undefined) return null;
  const { Failed, Restarts, Events } = state;
  // A node that is lost or cut off cannot report that its tasks have ended.
  const isOutdated = state.State !== "dead" && (hasEnded(allocation) || ClientStatus === "unknown");
  const State = isOutdated ? ClientStatus : state.State;
  return (
    <section class="card" aria-label={`Task ${task}`}>
      <div class="title">
        <h2>{task}</h2>
        <Badge status={Failed ? "failed" : State} />
        {Restarts > 0 && <span class="faint">{counted(Restarts, "restart")}</span>}
        <span class="buttons">
          <a class="button" href={to(["allocations", ID, task, "logs"], { region })}>
            Logs
          </a>
          {State === "running" && (
            <a class="button" href={terminalAddress({ region, allocation: ID, task })} target="_blank" rel="noopener">
              Terminal
            </a>
          )}
        </span>
      </div>
      <Table heads={["Time", "Type", "Description"]}>
        {(Events ?? []).toReversed().map((event) => (
          <tr key={`${event.Time} ${event.Type}`}>
            <td class="nowrap">
              <Ago ns={event.Time} />
            </td>
            <td>{event.Type}</td>
            <td>{event.DisplayMessage}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
