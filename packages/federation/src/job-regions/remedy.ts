// Advice for the operator on each state of a regional job that will not resolve by itself. Pure.
import type { JobPart, JobRegion } from "@steppe/proto";

const REGISTER = "register a corrected version, or run `steppe job revert -global`";

/** Returns the first remedy that applies. `others` has the other regions with the same registration, by name. */
export function remedyOf(
  { Region, Reason }: Pick<JobRegion, "Region" | "Reason">,
  { Job, Awaits, GivenUpBy, Covers, Singleton, Namespace }: JobPart,
  others: ReadonlyMap<string, JobPart>,
): string {
  if (Job === undefined || Job.Status === "stopped") return "";
  const { Version, StartVersions, DeploymentStatus: status } = Job;
  const scope = `-region=${Region}${Namespace === "default" ? "" : ` -namespace=${Namespace}`}`;
  const run = (command: string) => `run \`steppe deployment ${command} ${scope} ${Job.DeploymentID.slice(0, 8)}\``;
  const earlier = StartVersions.filter((it) => it !== Version).join(", ");
  const meanwhile = earlier && `, and new allocations run version ${earlier}`;
  const failed = [...others].filter(([, it]) => it.GivenUpBy === "rollback" || it.Job?.DeploymentStatus === "failed");
  const unreverted = Covers.find((it) => others.get(it.Region)?.GivenUpBy === "")?.Region;
  const isDown = Reason === "unhealthy" && earlier !== "";
  const remedies: [boolean, string][] = [
    [Job.Unplaceable, `version ${Version} fits no node${meanwhile}: ${REGISTER}`],
    [
      status === "failed" && isDown && Singleton !== undefined,
      `version ${Version} has failed${meanwhile}: if the job stays down, run \`steppe job handover\``,
    ],
    [status === "failed", `version ${Version} has failed${meanwhile}: ${REGISTER}`],
    [status === "paused", `the deployment of version ${Version} is paused: ${run("resume")}`],
    [Awaits === "promote", `the canaries of version ${Version} await promotion: ${run("promote")}`],
    [Awaits === "unblock", `version ${Version} is held${meanwhile}: ${run("unblock")} to deploy it`],
    [Awaits === "resume", `the rollback waits for another region's: ${run("resume")} to start it now`],
    [
      status === "blocked" && failed.length > 0,
      `the update has failed in ${failed.map(([name]) => name).join(" and ")}: ${earlier ? "" : `${run("unblock")} to keep it here, `}${REGISTER}`,
    ],
    [
      GivenUpBy === "revert" && unreverted !== undefined,
      `no failback while region "${unreverted}" has the reverted version: run \`steppe job revert -global\``,
    ],
    [
      Awaits === "fail" && earlier !== "",
      `version ${Version} is unhealthy: to return to version ${earlier} before the progress deadline, ${run("fail")}`,
    ],
    [Reason === "no-nodes", "start a node that suits the job, or make one eligible"],
    // A running deployment rejects `job scale`.
    [Reason === "no-capacity" && status === "running", "add a node, or register a version that needs less"],
    [Reason === "no-capacity", "add a node, or lower the count with `steppe job scale`"],
  ];
  return remedies.find(([holds]) => holds)?.[1] ?? "";
}

/** The remedy for an unreachable region whose job has not failed over, because no majority of regions responds. */
export function remedyWithoutMajority(region: string): string {
  return `no majority of the regions responds, so nothing fails over: if the region is lost, run \`steppe region fail ${region}\``;
}
