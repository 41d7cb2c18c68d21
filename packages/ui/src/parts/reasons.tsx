import { to } from "../address.ts";
import type { RegionalReason } from "../api/use-reasons.ts";
import { listed } from "../listed.ts";
import { placementWords } from "../placement.ts";

interface ReasonsProps {
  readonly reasons: readonly RegionalReason[];
  readonly withRegions: boolean;
}

/** Why the job, or a part of it, is not running. */
export function Reasons({ reasons, withRegions }: ReasonsProps) {
  if (reasons.length === 0) return null;
  const arePast = reasons.every(({ kind, rolledBack }) => kind === "restarted" || rolledBack !== undefined);
  return (
    <section class="card" aria-labelledby="reasons">
      <h2 id="reasons">{arePast ? "Recent failures" : "What is not running, and why"}</h2>
      <ul class="notes">
        {reasons.map((reason) => (
          <li key={reason.text} class={reason.kind === "failed" ? "bad" : "warn"}>
            {withRegions && <strong>{listed(reason.regions)}: </strong>}
            {reason.rolledBack !== undefined && `Version ${reason.rolledBack} was rolled back: `}
            {reason.text}
            <Details reason={reason} />
          </li>
        ))}
      </ul>
    </section>
  );
}

function Details({ reason }: { readonly reason: RegionalReason }) {
  const [region] = reason.regions;
  const { allocation, task, metric } = reason;
  if (allocation === undefined) return metric ? <div class="faint">{placementWords(metric).join(" ")}</div> : null;
  return (
    <div class="buttons">
      <a href={to(["allocations", allocation.ID], { region })}>Allocation {allocation.ID.slice(0, 8)}</a>
      {task !== "" && (
        <a href={to(["allocations", allocation.ID, task, "logs"], { region, type: "stderr" })}>Standard error</a>
      )}
    </div>
  );
}
