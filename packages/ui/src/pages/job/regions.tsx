import { type JobRegion, type JobRegions, runningVersions } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { type JobName, toJob } from "../../address.ts";
import { isAgentLost } from "../../api/read.ts";
import { Badge } from "../../parts/badge.tsx";
import { shownRoleOf } from "../../parts/job-health.tsx";
import { Table } from "../../parts/table.tsx";
import { Ago, durationText } from "../../parts/times.tsx";
import { WithCode } from "../../parts/with-code.tsx";

const HEADS = ["Region", "Status", ">Running", ">Wanted", ">Own", ">Taken over", ">Version", "Deployment"];

/** A multiregion job in each of its regions. */
export function RegionsOfJob({ name, job }: { readonly name: JobName; readonly job: JobRegions }) {
  const { Running, Healthy, Total, Failover, Regions, Singleton } = job;
  return (
    <section class="card" aria-labelledby="regions">
      <div class="title">
        <h2 id="regions">Regions</h2>
        <span>
          {isAgentLost() ? "?" : Running} of {Total} running{Healthy < Running && `, ${Running - Healthy} not healthy`}
        </span>
        <span class="faint">
          {Singleton ? "One region at a time" : `Failover ${Failover ? "enabled" : "disabled"}`}
        </span>
      </div>
      <Table heads={HEADS}>
        {Regions?.map((region) => (
          <Row key={region.Region} name={name} region={region} />
        ))}
      </Table>
      <ul class="notes">
        {Regions?.map((region) => (
          <Notes key={region.Region} region={region} />
        ))}
      </ul>
    </section>
  );
}

function Row({ name, region }: { readonly name: JobName; readonly region: JobRegion }) {
  const { Region, Contact, Job, Running, Healthy, Wanted, Own, TakenOver } = region;
  const state = Healthy < Wanted ? "degraded" : (Job?.Status ?? "absent");
  return (
    <tr>
      <td>{Job && Region !== name.region ? <a href={toJob({ ...name, region: Region })}>{Region}</a> : Region}</td>
      <td>
        <Badge status={isAgentLost() ? "unknown" : (shownRoleOf(region) ?? state)} />
      </td>
      <td class="right">{Contact === "reachable" && !isAgentLost() ? Running : "–"}</td>
      <td class="right">{Wanted}</td>
      <td class="right">{Own}</td>
      <td class="right">{TakenOver}</td>
      <td class="right">{runningVersions(region) || "–"}</td>
      <td>{(Contact === "reachable" && Job?.DeploymentStatus) || "–"}</td>
    </tr>
  );
}

function Notes({ region }: { readonly region: JobRegion }) {
  const { Region, TakenOver, Covers, Undelivered } = region;
  const subject = <strong>{Region}:</strong>;
  return (
    <>
      {TakenOver > 0 && (
        <li>
          {subject} took over {counted(TakenOver, "allocation")}
          {Covers?.map((it, n) => (
            <span key={it.Region}>
              {n > 0 && " and"} for {it.Region} ({it.Reason}, <Ago ns={it.Since} />)
            </span>
          ))}
        </li>
      )}
      {[...warningsOf(region)].map((text) => (
        <li key={text} class="warn">
          {subject} <WithCode text={text} />
        </li>
      ))}
      {Undelivered?.map(({ Kind, From, Status, Reason, Since, QueuedWriteID }) => (
        <li key={`${From} ${Kind} ${QueuedWriteID}`} class={Status === "refused" ? "bad" : "warn"}>
          {subject} {QueuedWriteID && "queued write "}
          {Kind} from {From} (<Ago ns={Since} />) is {Status === "waiting" ? "undelivered" : Status}
          {Reason && `: ${Reason}`}
        </li>
      ))}
    </>
  );
}

function* warningsOf(region: JobRegion): Generator<string> {
  const { Contact, CopyAge, Job } = region;
  if (Contact === "unreadable" || (Contact !== "reachable" && CopyAge == null)) yield region.ContactDescription;
  if (typeof CopyAge === "number") {
    const then = Contact === "reachable" ? "" : `, with ${region.LastRunning} running at that time`;
    yield `data from its read replica, last updated ${durationText(CopyAge / 1e6)} ago${then}`;
  }
  if (region.Blocked) yield "some allocations could not be placed";
  if (region.Reason === "no-nodes") yield "no node can run the job";
  if (region.Reason === "unhealthy") yield "some allocations are not healthy";
  if (Job && ["pending", "blocked", "paused", "failed"].includes(Job.DeploymentStatus)) yield Job.DeploymentDescription;
  yield* region.Differences ?? [];
  // The servers advise failing a region that is only hidden by their own partition.
  if (region.Remedy && shownRoleOf(region) !== "not visible") yield region.Remedy;
}
