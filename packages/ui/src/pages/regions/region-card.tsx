import { ignoreApiError, ignoreStatus, type JobRegions, type Member, type RegionStatus } from "@steppe/api-client";
import { counted, messageOf } from "@steppe/model/text";
import { to } from "../../address.ts";
import { unanswered } from "../../api/changes.ts";
import { cluster, partitionHiding, partitions } from "../../api/faults.ts";
import { api } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import type { ContainerRow } from "../../compose.ts";
import { isIsolated, labelsOf } from "../../partitions.ts";
import { Badge } from "../../parts/badge.tsx";
import { Ago } from "../../parts/times.tsx";
import { about, note, regions, type Seen } from "../../regions.ts";
import { absenceOf } from "./absence.ts";
import { ComposeList } from "./compose-list.tsx";
import { summaryFromCopy } from "./copied-summary.ts";
import { Failover } from "./failover.tsx";
import { MovedJobs } from "./moved-jobs.tsx";
import { RegionControls } from "./region-controls.tsx";
import { Servers } from "./servers.tsx";

/** A frozen server keeps its connections open, and would be "reachable" for ever. */
const ANSWER_TIMEOUT_MS = 10_000;

interface RegionCardProps {
  readonly name: string;
  readonly members: readonly Member[];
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
  const isMarked = isCutOff || absence === "unreachable";
  const state = status?.Status ?? "reachable";
  const isMisleading = state === "reachable" && isCutOff;
  return (
    <section class={`card region ${isMarked ? "marked" : ""} ${isDark ? "dark" : ""}`} aria-label={`Region ${name}`}>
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
      <Servers region={name} members={members} leader={seen?.summary.Leader} isDark={isDark} />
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
    note(name, { seen: { summary, log, atMs: Date.now() }, failure: undefined });
  } catch (error) {
    if (signal.aborted) return;
    const failure = messageOf(error);
    note(name, { failure });
    const seen = await summaryFromCopy(name, regions.value.get(name)?.seen?.atMs ?? 0, signal).catch(ignoreApiError);
    if (seen !== undefined) note(name, { seen, failure });
  }
}

interface NumbersProps {
  readonly name: string;
  readonly seen: Seen;
  readonly isDark: boolean;
}

function Numbers({ name, seen: { summary, log }, isDark }: NumbersProps) {
  const { Jobs, Nodes, Allocations, Index } = summary;
  const of = (counts: Readonly<Record<string, number>>) => new Map(Object.entries(counts));
  const [jobs, nodes, allocations] = [of(Jobs), of(Nodes), of(Allocations)];
  const waiting = (allocations.get("queued") ?? 0) + (allocations.get("starting") ?? 0);
  const broken = (allocations.get("failed") ?? 0) + (allocations.get("lost") ?? 0);
  const down = sum(nodes) - (nodes.get("ready") ?? 0);
  const replicas = log?.Servers.filter(({ Spare }) => !Spare) ?? [];
  return (
    <>
      <dl class="numbers">
        <Count value={jobs.get("running") ?? 0} what="running jobs" href={to(["jobs"], { region: name })} />
        <Count value={allocations.get("running") ?? 0} what="allocations" href={to(["jobs"], { region: name })} />
        <Count value={nodes.get("ready") ?? 0} what="ready nodes" href={to(["clients"], { region: name })} />
      </dl>
      <p class="also" hidden={isDark}>
        {waiting > 0 && <Badge status="pending">{waiting} queued or starting</Badge>}{" "}
        {broken > 0 && <Badge status="failed">{counted(broken, "allocation")} failed or lost</Badge>}{" "}
        {down > 0 && <Badge status="down">{counted(down, "node")} not ready</Badge>}
      </p>
      <p class="faint" hidden={isDark}>
        Log index {Index.toLocaleString("en")}
        {replicas.length > 0 &&
          `, ${replicas.filter(({ Offline }) => !Offline).length} of ${replicas.length} log replicas online`}
      </p>
    </>
  );
}

function sum(counts: ReadonlyMap<string, number>): number {
  return [...counts.values()].reduce((total, count) => total + count, 0);
}

function Count({ value, what, href }: { readonly value: number; readonly what: string; readonly href: string }) {
  return (
    <div>
      <dt>{what}</dt>
      <dd>
        <a href={href}>{value.toLocaleString("en")}</a>
      </dd>
    </div>
  );
}
