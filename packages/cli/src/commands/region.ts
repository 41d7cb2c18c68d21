import { ignoreApiError, stayingJobs, untilDrained, watchRegionDrain } from "@steppe/api-client";
import { commandText } from "@steppe/model/text";
import { formatDuration, SECOND } from "@steppe/model/time";
import { apiCommand } from "../api/connection.ts";
import { withRegionHint } from "../api/region-hints.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, table, tableOf } from "../output/print.ts";

export const list = apiCommand({
  usage: "region list [options]",
  description: "Lists all known regions, including those that are stopped or unreachable.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    // Fall back to the list without statuses, which needs no token.
    const regions: readonly { Name: string; Reachable: boolean; Status?: string }[] =
      (await api.call("GET /v1/operator/regions/status").catch(ignoreApiError)) ??
      (await api.call("GET /v1/operator/regions"));
    if (await printFormatted(flags, regions, "RegionStatus")) return 0;
    const rows = regions.map(({ Name, Reachable, Status }) => [Name, Status ?? (Reachable ? "reachable" : "missing")]);
    print(table(["Name", "Status"], rows));
    return 0;
  },
});

export const status = apiCommand({
  usage: "region status [options] REGION",
  description: `Shows a region's failover status: which regions cannot reach it, and which of its jobs they have taken
  over.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags, names }) {
    const region = await api.call("GET /v1/operator/region/{id}", { id: onlyRegion(names) });
    if (await printFormatted(flags, region, "RegionStatus")) return 0;
    const { Name, Status, Majority, Problem, Reachable } = region;
    const votes = (region.Votes ?? []).map((it) => `${it.Region} (${formatDuration(it.For - (it.For % SECOND))})`);
    print(
      facts([
        ["Name", Name],
        ["Status", Status],
        ["Unreachable From", votes.join(", ") || "none"],
        ["Majority", `${Majority} regions`],
      ]),
    );
    if (Problem !== "") print(`\nThe region cannot take part in failover: ${Problem}.`);
    if (Status === "missing")
      print(
        `\nNo majority of regions has declared it lost. If it is down, run: ${commandText("region fail", {}, Name)}`,
      );
    if (!region.Jobs) return 0;
    const jobs = tableOf(region.Jobs, [
      ["ID", (it) => it.ID],
      ["Namespace", (it) => it.Namespace],
      ["Instances", (it) => it.Placed, Reachable],
      ["Covered By", (it) => it.CoveredBy?.join(", ")],
      ["No Capacity In", (it) => it.Blocked?.join(", ")],
      ["Unhealthy In", (it) => it.Unhealthy?.join(", ")],
    ]);
    printSection("Jobs With Failover", jobs);
    return 0;
  },
});

export const drain = apiCommand({
  usage: "region drain [options] REGION",
  description: `Moves jobs that have failover enabled out of a region, to their other regions. An allocation stops
  only after its replacement is healthy. The drain stays in effect until "steppe region undrain", even if this command
  is interrupted.`,
  flags: { detach: flag.switch("Exit immediately instead of waiting until the region is drained.") },
  async run({ api, flags, names }) {
    const id = onlyRegion(names);
    const staying = await stayingJobs(api, id);
    await api.call("PUT /v1/operator/region/{id}/drain", { id });
    print(`Draining region "${id}"`);
    if (staying !== "") print(staying);
    if (flags.detach) return 0;
    const { outcome, detail } = await untilDrained(watchRegionDrain(api, id), { onProgress: (it) => print(it.detail) });
    if (outcome !== "successful") throw new Error(`the drain did not finish: ${detail}`);
    print(`Region "${id}" is drained`);
    return 0;
  },
});

export const undrain = apiCommand({
  usage: "region undrain [options] REGION",
  description: `Ends a region's drain. The region starts its allocations again, and the other regions then fail back.`,
  flags: {},
  async run({ api, names }) {
    const id = onlyRegion(names);
    await api.call("PUT /v1/operator/region/{id}/undrain", { id }).catch(async (error: unknown) => {
      throw await withRegionHint(error, api.with({ region: id }));
    });
    print(`Region "${id}" is no longer draining`);
    return 0;
  },
});

export const fail = apiCommand({
  usage: "region fail [options] REGION",
  description: `Declares a region lost that is unreachable or rejects the replication token, so that the other regions take over its jobs immediately, without
  waiting for a majority. The declaration ends when the region responds again. If the region is only partitioned, its
  allocations keep running in the meantime.`,
  flags: {},
  async run({ api, names }) {
    const id = onlyRegion(names);
    await api.call("PUT /v1/operator/region/{id}/fail", { id });
    print(`Region "${id}" is marked as lost until it responds again`);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "region remove [options] REGION",
  description: `Removes a region that has no live server from the known regions of all servers, so that it is no
  longer reported as missing. It is added again if one of its servers returns.`,
  flags: {},
  async run({ api, names }) {
    const id = onlyRegion(names);
    await api.call("DELETE /v1/operator/region/{id}", { id });
    print(`Removed region "${id}"`);
    return 0;
  },
});

function onlyRegion([name, ...more]: readonly string[]): string {
  if (!name || more.length > 0) throw new UsageError("exactly one REGION is required");
  return name;
}
