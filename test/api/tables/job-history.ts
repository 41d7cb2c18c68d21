import { expect } from "vitest";
import { idleJob, registered } from "../jobs.ts";
import type { Expected, Row, Step, Table } from "../row.ts";

/** A batch job has no deployments, so only a request makes its versions stable. */
const versions = (from: number, to: number): Step[] =>
  Array.from({ length: to - from + 1 }, (_, n) =>
    registered(idleJob({ type: "batch", group: { Name: `group-${from + n}` } })),
  );
const stable = (JobVersion: number): Step => ({
  line: "PUT /v1/job/$id/stable",
  body: { JobID: "$id", JobVersion, Stable: true },
});
const tagged = (Version: number): Step => ({ line: "PUT /v1/job/$id/versions/golden/tag", body: { Version } });

function keeps(name: string, given: NonNullable<Row["given"]>, kept: readonly number[]): Row {
  const Versions = kept.map((Version) => ({ Version }));
  return { name, given, request: "GET /v1/job/$id/versions", expect: { body: { Versions } } };
}

/** Expects a summary with exactly the groups of these numbers. */
function groups(...numbers: readonly number[]): Expected {
  const names = numbers.map((n) => `group-${n}`).join();
  return { body: { Summary: expect.toSatisfy((summary) => Object.keys(summary).sort().join() === names, names) } };
}

const table: Table = {
  subject: "/v1/job/:id: what the history keeps",
  rows: [
    keeps(
      "the newest stable version is one of the six",
      [...versions(0, 1), stable(0), stable(1), ...versions(2, 8)],
      [8, 7, 6, 5, 4, 1],
    ),
    keeps(
      "a tagged stable version is kept beside the newest untagged one",
      [...versions(0, 1), stable(0), stable(1), tagged(1), ...versions(2, 8)],
      [8, 7, 6, 5, 4, 1, 0],
    ),
    keeps(
      "a stable version that loses its tag stays",
      [...versions(0, 0), stable(0), tagged(0), ...versions(1, 7), "DELETE /v1/job/$id/versions/golden/tag"],
      [7, 6, 5, 4, 3, 0],
    ),
    {
      name: "the summary keeps a renamed group",
      given: versions(0, 1),
      request: "GET /v1/job/$id/summary",
      expect: groups(0, 1),
    },
    {
      name: "the summary drops a group that no version or allocation has",
      given: versions(0, 7),
      request: "GET /v1/job/$id/summary",
      expect: groups(2, 3, 4, 5, 6, 7),
      differs: true,
    },
    {
      name: "a reconciled summary drops a renamed group without allocations",
      given: [...versions(0, 1), "PUT /v1/system/reconcile/summaries"],
      request: "GET /v1/job/$id/summary",
      expect: groups(1),
    },
  ],
};

export default table;
