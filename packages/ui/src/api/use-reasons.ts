// Why jobs are not running. These poll, because no event announces a check's answer, a log line or a missing worker.
import {
  diagnoseEach,
  diagnoseJob,
  type Evaluation,
  explainEvaluations,
  ignoreApiError,
  type JobReason,
  mayHaveFailures,
  readJobState,
  type Unplaced,
} from "@steppe/api-client";
import { useRef } from "preact/hooks";
import type { JobName } from "../address.ts";
import { quietApi } from "./request.ts";
import { useLoaded } from "./use-loaded.ts";

export const REASONS_POLL_MS = 3000;

/** A reason, and all the regions that give it. Its allocation is in the first of them. */
export type RegionalReason = JobReason & { readonly regions: readonly string[] };

/** The reasons of one job in these regions. */
export function useReasons({ namespace, id }: JobName, asked: readonly string[]): readonly RegionalReason[] {
  const reasonsIn = async (region: string, signal: AbortSignal) => {
    const api = quietApi.with({ region, namespace, signal });
    return inRegion(region, await diagnoseJob(api, await readJobState(api, id)));
  };
  const { value = [] } = useLoaded(
    `reasons ${namespace} ${id} ${JSON.stringify(asked)}`,
    async (signal) => {
      const found = await Promise.all(asked.map((it) => reasonsIn(it, signal).catch(ignoreApiError)));
      return merged(found.flatMap((it) => it ?? []));
    },
    { everyMs: asked.length > 0 ? REASONS_POLL_MS : 0 },
  );
  return value;
}

/** A job in one region, and the key of its row in a list. */
interface Listed {
  readonly key: string;
  readonly region: string;
  readonly Namespace: string;
  readonly ID: string;
}

/** The reasons of a list's rows, by their keys, with a bounded number of requests to each region. */
export function useListedReasons(jobs: readonly Listed[]): (key: string) => readonly RegionalReason[] {
  const load = async (signal: AbortSignal) => {
    const regions = [...Map.groupBy(jobs, ({ region }) => region)];
    const found = regions.map(([region, its]) =>
      diagnoseEach(quietApi.with({ region, signal }), its).catch(ignoreApiError),
    );
    return (await Promise.all(found)).flatMap((it) => [...(it ?? [])]);
  };
  const { value } = useLoaded(`reasons ${JSON.stringify(jobs)}`, load, {
    everyMs: jobs.length > 0 ? REASONS_POLL_MS : 0,
  });
  // One row that comes or goes must not blank the reasons of the others.
  const last = useRef(value);
  last.current = value ?? last.current;
  return (key) => {
    const isAsked = (job: Listed) => job.key === key && jobs.some((it) => it.key === key && it.region === job.region);
    return merged(
      (last.current ?? []).flatMap(([job, { reasons }]) => (isAsked(job) ? inRegion(job.region, reasons) : [])),
    );
  };
}

/** What each evaluation could not place, by its ID. `region` is that of those that name none. */
export function useUnplaced(region: string, evaluations: readonly Evaluation[]): (id: string) => readonly Unplaced[] {
  const troubled = evaluations.filter(mayHaveFailures);
  const load = async (signal: AbortSignal) => {
    const regions = [...Map.groupBy(troubled, (it) => it.Region ?? region)];
    const found = regions.map(([name, its]) => explainEvaluations(quietApi.with({ region: name, signal }), its));
    return new Map((await Promise.all(found)).flatMap((it) => [...it]));
  };
  const key = `unplaced ${troubled.map(({ ID, ModifyIndex }) => `${ID} ${ModifyIndex}`).join(" ")}`;
  // The nodes may change without a new evaluation.
  const { value } = useLoaded(key, load, { region, topics: troubled.length > 0 ? ["Node"] : [] });
  const last = useRef(value);
  last.current = value ?? last.current;
  return (id) => last.current?.get(id) ?? [];
}

export function inRegion(region: string, reasons: readonly JobReason[]): RegionalReason[] {
  return reasons.map((it) => ({ ...it, regions: [region] }));
}

/** Reasons that differ only in their allocation count as one. */
export function merged(reasons: readonly RegionalReason[]): RegionalReason[] {
  const alike = Map.groupBy(reasons, ({ text, allocation }) => text.replace(allocation?.ID.slice(0, 8) ?? "", ""));
  return [...alike.values()].flatMap((all) =>
    all.slice(0, 1).map((first) => ({ ...first, regions: [...new Set(all.flatMap(({ regions }) => regions))] })),
  );
}
