import { useSignal } from "@preact/signals";
import type { Planned } from "../../api/job-file.ts";
import { withoutDefaults } from "../../diff-values.ts";
import { Diff } from "../../parts/diff.tsx";
import { reasonOf } from "../../parts/problem.tsx";
import { PlanPlacement } from "../../parts/waiting.tsx";
import { reveal } from "../../scroll.ts";

/** What a run would change, and whether each region can place it. */
export function Plan({ planned: { job, region, plan, all } }: { readonly planned: Planned }) {
  const { Diff: diff, Warnings } = plan;
  const isNew = diff?.Type === "Added";
  const withDefaults = useSignal(false);
  return (
    <section class="card" aria-labelledby="plan" role="status" ref={reveal}>
      <h2 id="plan">Plan for {job.ID}</h2>
      {Warnings !== "" && <pre class="warn">{Warnings}</pre>}
      {all.map((it) => (
        <div key={it.region}>
          {all.length > 1 && <h3>In {it.region}</h3>}
          {it.plan instanceof Error ? (
            <p class="warn">Not planned: {reasonOf(it.plan)}</p>
          ) : (
            <PlanPlacement region={it.region} job={job} plan={it.plan} />
          )}
        </div>
      ))}
      {diff && all.length > 1 && <h3>Changes in {region}</h3>}
      {isNew && (
        <label class="check">
          <input
            type="checkbox"
            checked={withDefaults.value}
            onChange={() => (withDefaults.value = !withDefaults.value)}
          />
          Show defaults
        </label>
      )}
      {diff && <Diff diff={isNew && !withDefaults.value ? withoutDefaults(diff, job) : diff} />}
    </section>
  );
}
