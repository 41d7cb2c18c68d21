import { type AgentMember, ApiError, ignoreApiError, ignoreStatus, type JobRegions } from "@steppe/api-client";
import { useEffect } from "preact/hooks";
import { to } from "../../address.ts";
import { cluster, partitionHiding, partitions } from "../../api/faults.ts";
import { refreshRegionStates, regionStates, statusOf } from "../../api/region-states.ts";
import { about, lastSeen, markOld, remember } from "../../api/regions.ts";
import { api } from "../../api/request.ts";
import { schedulingProblems } from "../../api/scheduling.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import type { ContainerRow } from "../../compose.ts";
import { isIsolated, labelsOf } from "../../partitions.ts";
import { Badge } from "../../parts/badge.tsx";
import { Failure } from "../../parts/problem.tsx";
import { Ago } from "../../parts/times.tsx";
import { absenceOf } from "./absence.ts";
import { ClosedNodes } from "./closed-nodes.tsx";
import { ComposeList } from "./compose-list.tsx";
import { summaryFromCopy } from "./copied-summary.ts";
import { Failover } from "./failover.tsx";
import { readJobCounts } from "./job-counts.ts";
import { MovedJobs } from "./moved-jobs.tsx";
import { ContainerNumbers, Numbers } from "./numbers.tsx";
import { Processes } from "./processes.tsx";
import { RegionControls } from "./region-controls.tsx";

/** A frozen server keeps its connections open, so a request to it might never end. */
const ANSWER_TIMEOUT_MS = 10_000;

interface RegionCardProps {
  readonly name: string;
  readonly members: readonly AgentMember[];
  /** The multiregion jobs of all regions. */
  readonly jobs: readonly JobRegions[];
  readonly containers: readonly ContainerRow[];
  /** Whether it serves the page, and reaches none of the other regions. */
  readonly isAlone: boolean;
  /** False until the page has checked that what the tab remembers is of this cluster. */
  readonly isClusterKnown: boolean;
}

/** One region as it is now, or as it was when it was last heard of. */
export function RegionCard({ name, members, jobs, containers, isAlone, isClusterKnown }: RegionCardProps) {
  const absence = absenceOf(name);
  const isDark = absence !== undefined;
  // The key starts a new read, and drops the last one's error, when the region goes or returns.
  const { error } = useLoaded(`region ${name} ${isDark}`, (signal) => learn(name, signal), {
    topics: ["Node"],
    region: name,
    everyMs: 2000,
  });
  useEffect(() => () => markOld(name), [name]);
  const last = isClusterKnown ? lastSeen.value.get(name) : undefined;
  const isCurrent = !isDark && last?.isCurrent === true;
  const showsPast = !isCurrent && (isDark || error !== undefined);
  const seen = isCurrent || showsPast ? last : undefined;
  const status = statusOf(name);
  const isCutOff = isIsolated(partitions.value, name);
  const cannotSchedule = !isDark && schedulingProblems.value.has(name);
  const isMarked = isCutOff || cannotSchedule || absence === "unreachable";
  const state = status?.Status ?? (regionStates.value.has(name) ? "reachable" : undefined);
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
          {absence ? <Badge status={absence} /> : state && !isMisleading && <Badge status={state} />}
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
      {!isDark && error && (
        <p class="problem">
          Could not read its state: <Failure error={error} />
        </p>
      )}
      {showsPast && isClusterKnown && (isDark || seen) && (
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
      {seen && <Numbers seen={seen} name={name} isDark={!isCurrent} />}
      {!isDark && <ClosedNodes region={name} />}
      <Processes region={name} members={members} seen={isCurrent || isDark ? seen : undefined} isDark={isDark} />
      <MovedJobs region={name} jobs={jobs} />
      {status && regionStates.value.size > 1 && absence !== "not visible" && (
        <Failover status={status} reload={refreshRegionStates} />
      )}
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
    if (!signal.aborted) remember(name, { summary, log, jobs, atMs: Date.now(), isCurrent: true });
  } catch (error) {
    if (signal.aborted) return;
    markOld(name);
    if (error instanceof ApiError && error.status === 403) throw error;
    const copy = await summaryFromCopy(name, lastSeen.value.get(name)?.atMs ?? 0, signal).catch(ignoreApiError);
    if (copy !== undefined && !signal.aborted) remember(name, copy);
    throw options.signal.aborted ? new Error(`It did not answer in ${ANSWER_TIMEOUT_MS / 1000} s.`) : error;
  }
}
