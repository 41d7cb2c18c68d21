import { ignoreApiError, type Reason, whyNotRunning } from "@steppe/api-client";
import type { JobName } from "../address.ts";
import { quietApi } from "./request.ts";
import { useLoaded } from "./use-loaded.ts";

/** A reason, and all the regions that give it. Its allocation is in the first of them. */
export type RegionalReason = Reason & { readonly regions: readonly string[] };

/** Why a job is not running in these regions. It polls, because a list cannot follow the events of each of its rows. */
export function useReasons({ namespace, id }: JobName, asked: readonly string[]): readonly RegionalReason[] {
  const reasonsIn = async (region: string, signal: AbortSignal) => {
    const options = { region, namespace, id, signal };
    const [job, allocations, evaluations] = await Promise.all([
      quietApi.call("GET /v1/job/{id}", options),
      quietApi.call("GET /v1/job/{id}/allocations", options),
      quietApi.call("GET /v1/job/{id}/evaluations", options),
    ]);
    return whyNotRunning({ job, allocations, evaluations }).map((it) => ({ ...it, region }));
  };
  const { value = [] } = useLoaded(
    `reasons ${namespace} ${id} ${JSON.stringify(asked)}`,
    async (signal) => {
      const found = await Promise.all(asked.map((it) => reasonsIn(it, signal).catch(ignoreApiError)));
      const alike = Map.groupBy(
        found.flatMap((it) => it ?? []),
        ({ text, allocation }) => text.replace(allocation?.ID.slice(0, 8) ?? "", ""),
      );
      return [...alike.values()].flatMap((all) =>
        all.slice(0, 1).map((first) => ({ ...first, regions: all.map(({ region }) => region) })),
      );
    },
    { everyMs: asked.length > 0 ? 3000 : 0 },
  );
  return value;
}
