import type { Job } from "@steppe/api-client";
import { type JobName, toJob } from "../../address.ts";
import { dispatch, launchNow } from "../../api/job.ts";
import { draftOf } from "../../drafts.ts";
import type { Pairs } from "../../pairs.ts";
import { Action } from "../../parts/action.tsx";
import { TextField } from "../../parts/text-field.tsx";
import { placeText } from "../../place.ts";

interface LaunchProps {
  readonly name: JobName;
  readonly job: Job;
  readonly reload: () => void;
}

/** Of jobs that others are launched from: by their clock, or by somebody who says with what. */
export function Launch({ name, job: { ParameterizedJob, Stop }, reload }: LaunchProps) {
  const draft = draftOf(["dispatch", name.region, name.namespace, name.id], { meta: [] as Pairs, payload: "" });
  const { MetaRequired, MetaOptional, Payload = "forbidden" } = ParameterizedJob ?? {};
  const typed = new Map(draft.value.meta);
  // Only what is shown is sent: the draft may be from an earlier version of the job.
  const meta: Pairs = [...(MetaRequired ?? []), ...(MetaOptional ?? [])].map((key) => [key, typed.get(key) ?? ""]);
  const payload = Payload === "forbidden" ? "" : draft.value.payload;
  const launch = async () => {
    const id = ParameterizedJob ? await dispatch(name, meta, payload) : await launchNow(name);
    draft.discard();
    reload();
    return (
      <>
        Launched <a href={toJob({ ...name, id })}>{id}</a>.
      </>
    );
  };
  const verb = ParameterizedJob ? "Dispatch" : "Launch now";
  return (
    <section class="card" aria-labelledby="launch">
      <h2 id="launch">{ParameterizedJob ? "Parameterized job" : "Periodic job"}</h2>
      {meta.map(([key, value], n) => (
        <TextField key={key} isOneLine value={value} onChange={(it) => draft.change({ meta: meta.with(n, [key, it]) })}>
          {key} {MetaRequired?.includes(key) && <span class="faint">(required)</span>}
        </TextField>
      ))}
      {Payload !== "forbidden" && (
        <TextField rows={3} value={payload} onChange={(it) => draft.change({ payload: it })}>
          Payload {Payload === "required" && <span class="faint">(required)</span>}
        </TextField>
      )}
      <p class="buttons">
        <Action
          tone="main"
          disabled={Stop}
          confirm={`Launch a child of ${name.id} in ${placeText(name)}?`}
          run={launch}
        >
          {verb}
        </Action>
      </p>
    </section>
  );
}
