import type { JobRegions } from "@steppe/api-client";
import { type Api, apiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { regionsOfJob } from "../../api/job-regions.ts";
import { head } from "../../api/monitor.ts";
import { NotFoundError } from "../../api/not-found.ts";
import { untilHeld, untilUp } from "../../api/singleton.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { print } from "../../output/print.ts";

export const handover = apiCommand({
  usage: "job handover [options] JOB",
  description: `Moves a singleton to another region: stops its tasks, releases its lease, and waits until the successor's
  tasks run. The handover goes on even if this command is interrupted.

  Exit codes: 0 the successor runs the job; 1 the handover was rejected, or the job does not run where it should.`,
  flags: {
    to: flag.text("REGION", "The successor. Default: the next of the job's regions that can run it."),
    detach: flag.switch("Exit as soon as the handover has begun."),
  },
  async run({ api, flags, names: [name, extra] }) {
    if (name === undefined || extra !== undefined) throw new UsageError("exactly one JOB is required");
    if (flags.to === "") throw new UsageError("-to requires the name of a region");
    const { ID: id, Namespace, Singleton: before } = await findSingleton(api, name);
    if (!before) throw new Error(`job "${id}" is not a singleton`);
    // Explain the problem here, because the request would fail with just "No path to region".
    if (before.Status === "unreachable")
      throw new Error(
        `cannot hand the job over: its holder, region "${before.Holder}", is unreachable (${before.Reason})`,
      );
    const target = api.with({ namespace: Namespace, ...(api.connection.region === "*" && { region: "" }) });
    await target.call("PUT /v1/job/{id}/handover", { id, body: { To: flags.to } });
    const begun = `Handing over job "${id}" from region "${before.Holder}"${flags.to ? ` to "${flags.to}"` : ""}`;
    if (flags.detach) {
      print(begun);
      return 0;
    }
    head(begun);
    const job = await target.call("GET /v1/job/{id}", { id, region: before.Holder, stale: true });
    const lease = await untilHeld(target, job, ({ Singleton }) =>
      Singleton?.Epoch === before.Epoch ? `Region "${before.Holder}" still holds the lease` : undefined,
    );
    await untilUp(target, id, lease, "Running");
    if (flags.to ? lease.Holder === flags.to : lease.Holder !== before.Holder) return 0;
    const instead = flags.to ? `, not "${flags.to}"` : " again";
    throw new Error(`region "${lease.Holder}" got the lease${instead}: ${lease.Reason}`);
  },
});

/**
 * Falls back to `name` as the exact ID. A region that only votes on the singleton's lease does not store the job, and
 * so cannot resolve a prefix.
 */
async function findSingleton(api: Api, name: string): Promise<Pick<JobRegions, "ID" | "Namespace" | "Singleton">> {
  try {
    const { ID, Namespace } = await findJob(api, name);
    return (await regionsOfJob(api.with({ namespace: Namespace }), ID)) ?? { ID, Namespace, Singleton: null };
  } catch (error) {
    const view = error instanceof NotFoundError ? await regionsOfJob(api, name) : undefined;
    if (view === undefined) throw error;
    return view;
  }
}
