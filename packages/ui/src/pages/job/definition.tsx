import { useSignal } from "@preact/signals";
import { ignoreApiError, type Job, stringify } from "@steppe/api-client";
import { useRef } from "preact/hooks";
import { address, choose, type JobName } from "../../address.ts";
import { submissionOf } from "../../api/job.ts";
import { type JobFile, parseJob, type ScaledGroup, scaledGroups } from "../../api/job-file.ts";
import { isDark } from "../../api/read.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { draftOf } from "../../drafts.ts";
import { listed } from "../../listed.ts";
import { Problem } from "../../parts/problem.tsx";
import { JobForm } from "../run/job-form.tsx";

interface Source {
  readonly job: Job;
  /** Undefined where only the job itself is known. */
  readonly file: JobFile | undefined;
  readonly scaled: readonly ScaledGroup[];
}

/** A draft knows the version that it began with. */
type Typed = JobFile & { readonly version: number | undefined };

/** The file that a job was made from, or its JSON, to be changed. `job` is undefined once it is purged. */
export function Definition({ name, job }: { readonly name: JobName; readonly job: Job | undefined }) {
  const { region, namespace, id } = name;
  const loaded = useLoaded(
    `source ${region} ${namespace} ${id} ${job?.JobModifyIndex} ${isDark(region)}`,
    async (signal) => (job ? await sourceOf(name, job, signal) : undefined),
  );
  // The form stays while the next version loads, with its cursor and its undo history.
  const last = useRef<Source>(undefined);
  last.current = job && (loaded.value ?? last.current);
  const source = last.current;

  const draftName = (view: string) => ["job", region, namespace, id, view];
  const view = address.value.query.get("as") ?? (draftOf(draftName("json"), {}).isEdited ? "json" : "file");
  const wantsJson = view === "json";
  const file = wantsJson ? undefined : source?.file;
  const stored = file ?? { source: source ? stringify(source.job, 2) : "", variables: "", flags: [] };
  const draft = draftOf<Typed>(draftName(view), {
    ...stored,
    version: source?.job.Version,
  });
  const keepsCounts = useSignal(true);
  if (source === undefined && (job !== undefined || !draft.isEdited))
    return job && <Problem of={loaded} what="the definition" />;
  const scaled = file ? (source?.scaled ?? []) : [];
  // The groups of a multiregion job have one count for all its regions.
  const canKeep = !source?.job.Multiregion;
  return (
    <>
      {loaded.error && <Problem of={loaded} what="the definition" />}
      {source?.file && (
        <div class="filters">
          <select
            aria-label="Show as"
            value={view}
            onChange={({ currentTarget }) => choose({ as: currentTarget.value })}
          >
            <option value="file">the submitted file</option>
            <option value="json">the job as it is now, in JSON</option>
          </select>
        </div>
      )}
      {source && draft.value.version !== source.job.Version && (
        <p class="notice" role="status">
          The job has changed since you began your draft, and is now at version {source.job.Version}. Check in the plan
          that your draft does not undo that.
        </p>
      )}
      {scaled.length > 0 && (
        <p class="notice" role="status">
          Since this file was submitted, {listed(scaled.map(scalingText))}.{" "}
          {canKeep ? (
            <label class="check">
              <input
                type="checkbox"
                checked={keepsCounts.value}
                onChange={({ currentTarget }) => (keepsCounts.value = currentTarget.checked)}
              />
              Keep each count that I do not change in the file
            </label>
          ) : (
            "Running the file undoes that."
          )}
        </p>
      )}
      <JobForm key={view} place={name} id={id} draft={draft} kept={canKeep && keepsCounts.value ? scaled : []} />
    </>
  );
}

function scalingText({ group, written, count }: ScaledGroup): string {
  return `${group} was scaled from ${written} to ${count}`;
}

async function sourceOf(name: JobName, job: Job, signal: AbortSignal): Promise<Source> {
  // If a read replica has no file, the read fails as the region's own did.
  const submission = await submissionOf(name, job.Version, signal).catch(
    isDark(name.region) ? ignoreApiError : undefined,
  );
  if (submission === undefined) return { job, file: undefined, scaled: [] };
  const { Source: source, Variables: variables, VariableFlags } = submission;
  const file = { source, variables, flags: Object.entries(VariableFlags ?? {}) };
  // A file that reads other files can be parsed only by the CLI.
  const parsed = await parseJob(file, name.namespace).catch(() => undefined);
  return { job, file, scaled: parsed ? scaledGroups(parsed, job) : [] };
}
