// Advice for the operator on each state of a regional job that will not resolve by itself. Pure.
import { commandText } from "@steppe/model/text";
import type { JobPart, JobRegion } from "@steppe/proto";

/** Returns the first remedy that applies. `others` has the other regions with the same registration, by name. */
export function remedyOf(
  { Region, Reason }: Pick<JobRegion, "Region" | "Reason">,
  part: JobPart,
  others: ReadonlyMap<string, JobPart>,
): string {
  const { ID, Job, Awaits, GivenUpBy, Covers, Singleton, Namespace, FittingCounts } = part;
  if (Job === undefined || Job.Status === "stopped") return "";
  const { Version, StartVersions, DeploymentStatus: status } = Job;
  const scope = { region: Region, namespace: Namespace };
  const run = (command: string) =>
    `run \`${commandText(`deployment ${command}`, scope, Job.DeploymentID.slice(0, 8))}\``;
  const earlier = StartVersions.filter((it) => it !== Version).join(", ");
  const meanwhile = earlier && `, and new allocations run version ${earlier}`;
  const failed = [...others].filter(([, it]) => it.GivenUpBy === "rollback" || it.Job?.DeploymentStatus === "failed");
  const unreverted = Covers.find((it) => others.get(it.Region)?.GivenUpBy === "")?.Region;
  const isDown = Reason === "unhealthy" && earlier !== "";
  const revert = revertAdvice([[Region, part], ...others]);
  const replace = ["register a corrected version", revert];
  const retry = ["run the job again to retry it", ...replace];
  const scalings = FittingCounts.map(({ Name, Count }) => `\`${commandText("job scale", scope, ID, Name, Count)}\``);
  const remedies: [boolean, string][] = [
    [Job.Unplaceable, `version ${Version} fits no node${meanwhile}: ${anyOf(replace)}`],
    [
      status === "failed" && isDown && Singleton !== undefined,
      `version ${Version} has failed${meanwhile}: if the job stays down, run \`${commandText("job handover", scope, ID)}\``,
    ],
    [status === "failed", `version ${Version} has failed${meanwhile}: ${anyOf(retry)}`],
    [status === "paused", `the deployment of version ${Version} is paused: ${run("resume")}`],
    [Awaits === "promote", `the canaries of version ${Version} await promotion: ${run("promote")}`],
    [Awaits === "unblock", `version ${Version} is held${meanwhile}: ${run("unblock")} to deploy it`],
    [Awaits === "resume", `the rollback waits for another region's: ${run("resume")} to start it now`],
    [
      status === "blocked" && failed.length > 0,
      `the update has failed in ${failed.map(([name]) => name).join(" and ")}: ${anyOf([earlier ? "" : `${run("unblock")} to keep it here`, ...retry])}`,
    ],
    [
      GivenUpBy === "revert" && unreverted !== undefined,
      `no failback while region "${unreverted}" has the reverted version: ${revertAdvice([[Region, part]]) || "revert the job there too"}`,
    ],
    [
      Awaits === "fail" && earlier !== "",
      `version ${Version} is unhealthy: to return to version ${earlier} before the progress deadline, ${run("fail")}`,
    ],
    [Reason === "no-nodes", "start a node that suits the job, or make one eligible"],
    // An active deployment rejects `job scale`, unless it only waits for other regions.
    [
      Reason === "no-capacity" && (status === "running" || scalings.length === 0),
      "add a node, or register a version that needs less",
    ],
    [Reason === "no-capacity", `add a node, or lower the count with ${scalings.join(" and ")}`],
  ];
  return remedies.find(([holds]) => holds)?.[1] ?? "";
}

/** "a, b, or c". Skips empty choices. */
function anyOf(choices: readonly string[]): string {
  const given = choices.filter((it) => it !== "");
  return given.map((it, at) => (at > 0 && at === given.length - 1 ? `or ${it}` : it)).join(", ");
}

/**
 * Each region has its own version numbers, so the command names the first region that has a version to return to. Empty
 * if none has, as for a job's first version.
 */
function revertAdvice(regions: readonly (readonly [string, JobPart])[]): string {
  for (const [region, { ID, Namespace: namespace, RevertVersion: version }] of regions) {
    if (version !== undefined)
      return `run \`${commandText("job revert", { global: true, region, namespace }, ID, version)}\``;
  }
  return "";
}

/** The remedy for an unreachable region whose job has not failed over, because no majority of regions responds. */
export function remedyWithoutMajority(region: string): string {
  return `no majority of the regions responds, so nothing fails over: if the region is lost, run \`${commandText("region fail", {}, region)}\``;
}
