// A job file with its variables: planned first, then run.
import { useSignal } from "@preact/signals";
import { toJob } from "../../address.ts";
import { type JobFile, type Planned, type PlanRequest, planJob, runPlanned } from "../../api/job-file.ts";
import type { Draft } from "../../drafts.ts";
import { listed } from "../../listed.ts";
import { Action } from "../../parts/action.tsx";
import { Discard } from "../../parts/discard.tsx";
import { Editor } from "../../parts/editor.tsx";
import { PairFields } from "../../parts/pair-fields.tsx";
import { useRegionNames } from "../../parts/region-choice.tsx";
import { TextField } from "../../parts/text-field.tsx";
import { placeText } from "../../place.ts";
import { Plan } from "./plan.tsx";

interface JobFormProps extends Partial<Pick<PlanRequest, "kept">>, Pick<PlanRequest, "place"> {
  readonly draft: Draft<JobFile>;
  /** Of the job whose definition this is. */
  readonly id?: string;
}

export function JobForm({ draft, place: { region, namespace }, kept = [], id }: JobFormProps) {
  const { source, variables, flags } = draft.value;
  const request = { file: { source, variables, flags }, place: { region, namespace }, kept };
  const regions = useRegionNames();
  const last = useSignal<Planned | undefined>(undefined);
  // A plan counts only for what it was made from, also if that changed while the servers were planning.
  const planned = last.value && JSON.stringify(last.value.request) === JSON.stringify(request) ? last.value : undefined;
  const plan = async () => {
    last.value = undefined;
    last.value = await planJob(request, regions);
  };
  const run = async (it: Planned) => {
    await runPlanned(it);
    return toJob({ region: it.region, namespace: it.namespace, id: it.job.ID });
  };
  const hasVariables = useSignal(variables !== "" || flags.length > 0);
  return (
    <>
      <section class="card job-file" aria-label="Job file">
        <Editor label="Job file, in HCL or JSON" value={source} onChange={(it) => draft.change({ source: it })} />
        <details open={hasVariables.value} onToggle={({ currentTarget }) => (hasVariables.value = currentTarget.open)}>
          <summary>Variables</summary>
          <TextField
            rows={4}
            placeholder={'count = 3\nimage = "web:2"'}
            value={variables}
            onChange={(it) => draft.change({ variables: it })}
          >
            HCL variables, as in a <code>-var-file</code>
          </TextField>
          <p>
            Single variables, as after <code>-var</code>
          </p>
          <PairFields pairs={flags} onChange={(it) => draft.change({ flags: it })} />
        </details>
        <p class="buttons">
          <Action tone={planned ? "plain" : "main"} run={plan}>
            Plan
          </Action>
          <Discard draft={draft} />
        </p>
      </section>
      {planned && <Plan planned={planned} />}
      {planned && <Elsewhere planned={planned} id={id} />}
      {last.value && (
        <p class="buttons">
          <Action tone="main" disabled={!planned} run={async () => planned && (await draft.submit(() => run(planned)))}>
            {planned ? `Run in ${placeOf(planned)}` : "Plan again to run"}
          </Action>
        </p>
      )}
    </>
  );
}

function placeOf({ all, namespace }: Planned): string {
  return placeText({ region: listed(all.map((it) => it.region)), namespace });
}

/** Says so if the file names another job or place than the page does. */
function Elsewhere({ planned, id }: { readonly planned: Planned; readonly id: string | undefined }) {
  const { job, namespace, all, request } = planned;
  const { place } = request;
  if (all.some((it) => it.region === place.region) && namespace === place.namespace && (id ?? job.ID) === job.ID)
    return null;
  return (
    <p class="notice" role="status">
      The file says to run {job.ID} in {placeOf(planned)}.{" "}
      {id === undefined
        ? `That takes precedence over your choice of ${placeText(place)}.`
        : `That is not this job: ${id} in ${placeText(place)}.`}
    </p>
  );
}
