import { type AgentMember, ignoreApiError, ignoreStatus, type JobRegions, type RegionStatus } from "@steppe/api-client";
import { messageOf } from "@steppe/model/text";
import { to } from "../../address.ts";
import { unanswered } from "../../api/changes.ts";
import { cluster, partitionHiding, partitions } from "../../api/faults.ts";
import { api } from "../../api/request.ts";
import { schedulingProblems } from "../../api/scheduling.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import type { ContainerRow } from "../../compose.ts";
import { isIsolated, labelsOf } from "../../partitions.ts";
import { Badge } from "../../parts/badge.tsx";
import { Ago } from "../../parts/times.tsx";
import { about, note, regions } from "../../regions.ts";
import { absenceOf } from "./absence.ts";
import { ComposeList } from "./compose-list.tsx";
import { summaryFromCopy } from "./copied-summary.ts";
import { Failover } from "./failover.tsx";
import { readJobCounts } from "./job-counts.ts";
import { MovedJobs } from "./moved-jobs.tsx";
import { ContainerNumbers, Numbers } from "./numbers.tsx";
import { Processes } from "./processes.tsx";
import { RegionControls } from "./region-controls.tsx";

/** A frozen server keeps its connections open, and would be "reachable" for ever. */
const ANSWER_TIMEOUT_MS = 10_000;

interface RegionCardProps {
  readonly name: string;
  readonly members: readonly AgentMember[];
  /** Undefined for the only region, or if the token may not read it. */
  readonly status: RegionStatus | undefined;
  /** The multiregion jobs of all regions. */
  readonly jobs: readonly JobRegions[];
  readonly containers: readonly ContainerRow[];
  /** Whether it serves the page, and reaches none of the other regions. */
  readonly isAlone: boolean;
  readonly reload: () => void;
}

/** One region as it is now, or as it was when it was last heard of. */
export function RegionCard({ name, members, status, jobs, containers, isAlone, reload }: RegionCardProps) {
  useLoaded(`region ${name}`, (signal) => learn(name, signal), { topics: ["Node"], region: name, everyMs: 2000 });
  const { seen, failure = unanswered.value.get(name) } = regions.value.get(name) ?? {};
  const isDark = failure !== undefined || status?.Reachable === false;
  const absence = isDark ? absenceOf(name) : undefined;
  const isCutOff = isIsolated(partitions.value, name);
  const cannotSchedule = !isDark && schedulingProblems.value.has(name);
  const isMarked = isCutOff || cannotSchedule || absence === "unreachable";
  const state = status?.Status ?? "reachable";
  const isMisleading = state === "reachable" && isMarked;
  return (
    <section class={`card region ${isMarked ? "marked" : ""}`} aria-label={`Region ${name}`}>
      <header>
        <h2>
          <a href={to(["jobs"], { region: name })}>{name}</a>
        </h2>
        {name === about.value.Region && <span class="faint">serves this UI</span>}
        <span class="group">
          {labelsOf(partitions.value, name).map((label) => (
            <Badge key={label} status="partitioned">
              {label}
            </Badge>
          ))}
          {cannotSchedule && <Badge status="failing">cannot schedule</Badge>}
          {absence ? <Badge status={absence} /> : seen && !isMisleading && <Badge status={state} />}
        </span>
      </header>
      {absence === "not visible" && (
        <p>
          This UI cannot see {name}, because {partitionHiding(name)} is partitioned.
        </p>
      )}
      {/* With controls, the faults tell which side has failed. */}
      {isAlone && cluster.value === undefined && (
        <p class="notice">
          This region reaches no other, so it may be the one that is partitioned. Check from another region before you
          fail one.
        </p>
      )}
      {/* Above the notice on old data: the engine gives these states, also for a region that is dark. */}
      {containers.length > 0 && <ContainerNumbers containers={containers} />}
      <ComposeList containers={containers} />
      {isDark && (
        <p class="old" role="status">
          {seen === undefined ? (
            "No data has been received from this region."
          ) : (
            <>
              Last known state, from <Ago ms={seen.atMs} />.
            </>
          )}
        </p>
      )}
      {seen && <Numbers seen={seen} name={name} isDark={isDark} />}
      <Processes region={name} members={members} seen={seen} isDark={isDark} />
      <MovedJobs region={name} jobs={jobs} />
      {status && absence !== "not visible" && <Failover status={status} reload={reload} />}
      <RegionControls name={name} />
    </section>
  );
}

async function learn(name: string, signal: AbortSignal): Promise<void> {
  const options = { region: name, signal: AbortSignal.any([signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS)]) };
  try {
    const [summary, log] = await Promise.all([
      api.call("GET /v1/status/summary", options),
      // Who may not see that sees the rest.
      api.call("GET /v1/operator/raft/configuration", options).catch(ignoreStatus(403)),
    ]);
    const jobs = await readJobCounts(summary, options);
    note(name, { seen: { summary, log, jobs, atMs: Date.now() }, failure: undefined });
  } catch (error) {
    if (signal.aborted) return;
    const failure = messageOf(error);
    note(name, { failure });
    const seen = await summaryFromCopy(name, regions.value.get(name)?.seen?.atMs ?? 0, signal).catch(ignoreApiError);
    if (seen !== undefined) note(name, { seen, failure });
  }
}
