import { sum } from "@steppe/model/arithmetic";
import { counted } from "@steppe/model/text";
import { to } from "../../address.ts";
import { cluster } from "../../api/faults.ts";
import type { Seen } from "../../api/regions.ts";
import type { ContainerRow } from "../../compose.ts";
import { Badge } from "../../parts/badge.tsx";
import { activeJobs } from "./job-counts.ts";
import { troubleOf } from "./replica-trouble.ts";

interface NumbersProps {
  readonly name: string;
  readonly seen: Seen;
  readonly isDark: boolean;
}

export function Numbers({ name, seen: { summary, log, jobs }, isDark }: NumbersProps) {
  const { running = 0, queued = 0, starting = 0, failed = 0, lost = 0 } = summary.Allocations;
  const { ready = 0 } = summary.Nodes;
  const down = sum(Object.values(summary.Nodes)) - ready;
  const replicas = log?.Servers.filter(({ Spare }) => !Spare) ?? [];
  // Beside a Compose project, a region without jobs would show zeros as its largest figures.
  const isIdle = activeJobs(summary) === 0 && Boolean(cluster.value?.composeServices?.length);
  const toJobs = to(["jobs"], { region: name });
  return (
    <>
      {!isIdle && (
        <dl class="numbers">
          <Count
            value={jobs?.running ?? activeJobs(summary)}
            noun={jobs ? "running job" : "active job"}
            href={toJobs}
          />
          <Count value={running} noun="allocation" href={toJobs} />
          <Count value={ready} noun="ready node" href={to(["clients"], { region: name })} />
        </dl>
      )}
      <p class="also" hidden={isDark}>
        {jobs && jobs.notRunning > 0 && (
          <Badge status="blocked">{counted(jobs.notRunning, "job")} not fully running</Badge>
        )}{" "}
        {queued + starting > 0 && (
          <Badge status="pending">{counted(queued + starting, "allocation")} queued or starting</Badge>
        )}{" "}
        {failed + lost > 0 && <Badge status="failed">{counted(failed + lost, "allocation")} failed or lost</Badge>}{" "}
        {down > 0 && <Badge status="down">{counted(down, "node")} not ready</Badge>}
      </p>
      <p class="faint" hidden={isDark}>
        {isIdle && `No jobs, ${counted(ready, "ready node")}. `}
        Log index {summary.Index.toLocaleString("en")}
        {replicas.length > 0 &&
          `, ${replicas.filter((it) => troubleOf(it) === undefined).length} of ${counted(replicas.length, "log replica")} current`}
      </p>
    </>
  );
}

export function ContainerNumbers({ containers }: { readonly containers: readonly ContainerRow[] }) {
  const running = containers.filter(({ container, isHeld }) => container.state === "running" && !isHeld).length;
  return (
    <dl class="numbers">
      <Count value={running} noun="running container" href={to(["services"])} />
      <Count
        value={new Set(containers.map(({ service }) => service.name)).size}
        noun="service"
        href={to(["services"])}
      />
    </dl>
  );
}

function Count({ value, noun, href }: { readonly value: number; readonly noun: string; readonly href: string }) {
  return (
    <div>
      <dt>{value === 1 ? noun : `${noun}s`}</dt>
      <dd>
        <a href={href}>{value.toLocaleString("en")}</a>
      </dd>
    </div>
  );
}
