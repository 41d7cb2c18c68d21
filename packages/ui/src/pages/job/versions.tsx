import type { JobRegions } from "@steppe/api-client";
import type { JobName } from "../../address.ts";
import { eventTopic } from "../../api/changes.ts";
import { revert } from "../../api/job.ts";
import { readBody } from "../../api/read.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { Action } from "../../parts/action.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Problem } from "../../parts/problem.tsx";
import { Ago } from "../../parts/times.tsx";
import { hereOrEverywhere } from "./reach.ts";

interface VersionsProps {
  readonly name: JobName;
  readonly current: number;
  readonly overall: JobRegions | undefined;
}

/** Newest first, each with what it changed. */
export function Versions({ name, current, overall }: VersionsProps) {
  const { region, namespace, id } = name;
  const loaded = useLoaded(
    `versions ${region} ${namespace} ${id}`,
    (signal) =>
      readBody("GET /v1/job/{id}/versions", { id: name.id, region, query: { namespace, diffs: true }, signal }),
    { region, topics: [eventTopic("Job", id)] },
  );
  const { Versions = [], Diffs } = loaded.value ?? {};
  return (
    <>
      <Problem of={loaded} what="the versions" />
      {Versions.map((job, n) => {
        const diff = Diffs?.[n];
        const verb = job.Stop ? `Stop ${id} by a revert` : `Revert ${id}`;
        const question = `${verb} to version ${job.Version}${overall ? ` of ${region}` : ""}`;
        return (
          <section key={job.Version} class="card" aria-label={`Version ${job.Version}`}>
            <div class="title">
              <h2>Version {job.Version}</h2>
              {job.Version === current && <Badge status="running">current</Badge>}
              {job.Stop && <Badge status="stopped" />}
              {job.Stable && <Badge status="healthy">stable</Badge>}
              <span class="faint">
                <Ago ns={job.SubmitTime} />
              </span>
              {job.Version !== current && (
                <Action
                  {...hereOrEverywhere(question, name, overall, (isGlobal) =>
                    revert(name, job.Version, isGlobal).then(loaded.reload),
                  )}
                >
                  Revert to this version
                </Action>
              )}
            </div>
            {diff ? <Diff diff={diff} /> : <p class="faint">This is the oldest stored version.</p>}
          </section>
        );
      })}
    </>
  );
}
