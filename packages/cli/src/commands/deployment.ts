import { type Deployment, diagnoseDeployment } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { findById } from "../api/find.ts";
import { monitorDeployment, monitorEvaluation, printWarnings, reportEvaluation } from "../api/monitor.ts";
import { queueableCommand } from "../api/queue.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { deployedGroups, deploymentFacts } from "../output/deployment.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, shortId, tableOf } from "../output/print.ts";
import { printReasons } from "../output/reasons.ts";
import { MONITOR_FLAGS } from "../shared-flags.ts";

export const list = apiCommand({
  usage: "deployment list [options]",
  description: "Lists deployments, newest first. With -region '*', lists those of all regions.",
  flags: {
    filter: flag.text("EXPRESSION", "Show only results that match this filter expression."),
    verbose: flag.switch("Show full IDs."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const query = { filter: flags.filter, reverse: true };
    return await printDeployments(api, await api.call("GET /v1/deployments", { query }), flags);
  },
});

/** Prints a table, unless `-json` or `-t` is given. */
export async function printDeployments(
  api: Api,
  deployments: readonly (Deployment & { readonly Region?: string })[],
  flags: Flags<typeof FORMAT_FLAGS> & { readonly verbose: boolean },
): Promise<number> {
  if (await printFormatted(flags, deployments, "Deployment")) return 0;
  const listed = tableOf(deployments, [
    ["Region", (it) => it.Region, api.connection.region === "*"],
    ["ID", (it) => shortId(it.ID, flags.verbose)],
    ["Job ID", (it) => it.JobID],
    ["Job Version", (it) => it.JobVersion],
    ["Status", (it) => it.Status],
    ["Description", (it) => it.StatusDescription],
  ]);
  print(deployments.length === 0 ? "No deployments found" : listed);
  return 0;
}

export const status = apiCommand({
  usage: "deployment status [options] [DEPLOYMENT]",
  description: "Shows the status of a deployment. Without DEPLOYMENT, lists all deployments.",
  flags: {
    monitor: flag.switch(
      "Monitor the deployment until it ends, in all regions of a multiregion job. Exits with 0 only if it succeeds.",
    ),
    wait: flag.text("DURATION", "Accepted for compatibility with Nomad; changes are shown as they happen."),
    verbose: flag.switch("Show full IDs."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names }) {
    if (names.length === 0) {
      return await printDeployments(api, await api.call("GET /v1/deployments", { query: { reverse: true } }), flags);
    }
    const deployment: Deployment = await findDeployment(api, names[0]);
    if (await printFormatted(flags, deployment, "Deployment")) return 0;
    if (flags.monitor) return await monitorDeployment(api, deployment, flags.verbose);
    print(facts(deploymentFacts(deployment, flags.verbose)));
    printSection("Deployed", deployedGroups(deployment));
    const reasons = await diagnoseDeployment(api, deployment);
    if (reasons.length > 0) print();
    printReasons(reasons);
    return 0;
  },
});

export const promote = queueableCommand({
  usage: "deployment promote [options] DEPLOYMENT",
  description: "Promotes a deployment's canaries, so that the remaining allocations are updated.",
  flags: {
    group: flag.texts("NAME", "Promote only this task group; repeatable. Default: all task groups."),
    ...MONITOR_FLAGS,
  },
  async run({ api, flags, names }) {
    const deployment = await findDeployment(api, names[0]);
    const { group: Groups } = flags;
    return await changeDeployment(api, deployment, "promote", { All: Groups.length === 0, Groups }, flags);
  },
});

export const fail = queueableCommand({
  usage: "deployment fail [options] DEPLOYMENT",
  description: "Marks a deployment as failed. A job with auto_revert reverts to its latest stable version.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names }) {
    return await changeDeployment(api, await findDeployment(api, names[0]), "fail", {}, flags);
  },
});

export const pause = queueableCommand({
  usage: "deployment pause [options] DEPLOYMENT",
  description: "Pauses a deployment. No more allocations are updated until it is resumed.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names }) {
    const deployment = await findDeployment(api, names[0]);
    return await changeDeployment(api, deployment, "pause", { Pause: true }, flags);
  },
});

export const resume = queueableCommand({
  usage: "deployment resume [options] DEPLOYMENT",
  description: "Resumes a paused deployment.",
  flags: MONITOR_FLAGS,
  async run({ api, flags, names }) {
    const deployment = await findDeployment(api, names[0]);
    return await changeDeployment(api, deployment, "pause", { Pause: false }, flags);
  },
});

export const unblock = queueableCommand({
  usage: "deployment unblock [options] DEPLOYMENT",
  description: `Unblocks one region's deployment of a multiregion job. A deployment that is waiting for a lost region
  starts. One that is blocked by a failure in another region is marked successful.`,
  flags: MONITOR_FLAGS,
  async run({ api, flags, names }) {
    return await changeDeployment(api, await findDeployment(api, names[0]), "unblock", {}, flags);
  },
});

async function findDeployment(api: Api, name: string | undefined): Promise<Deployment> {
  if (name === undefined) throw new UsageError("DEPLOYMENT is required");
  // IDs are unique across namespaces, so search all of them unless one was given.
  const everywhere = api.with({ namespace: api.connection.namespace || "*" });
  return await findById(everywhere, "deployment", name);
}

/** Requests a change of a deployment, and monitors the resulting evaluation unless `detach` is set. */
export async function changeDeployment(
  api: Api,
  deployment: Deployment,
  change: "promote" | "fail" | "pause" | "unblock",
  fields: Readonly<Record<string, unknown>>,
  { detach, verbose }: Flags<typeof MONITOR_FLAGS>,
): Promise<number> {
  const { ID, Namespace } = deployment;
  const target = api.with({ namespace: Namespace });
  const body = { DeploymentID: ID, ...fields };
  const { EvalID, Warnings } = await target.call(`PUT /v1/deployment/${change}/{id}`, { id: ID, body });
  printWarnings(Warnings);
  // The other regions may still be deploying when this region's deployment has nothing left to evaluate.
  if (EvalID === "" && fields.Global && !detach) return await monitorDeployment(target, deployment, verbose);
  // Unblocking a complete deployment accepts it in this region, whatever has become of the others.
  if (change === "unblock" && deployment.Status === "blocked" && EvalID !== "" && !detach)
    return (await reportEvaluation(target, EvalID, verbose))
      ? await monitorDeployment(target, deployment, verbose, true)
      : 2;
  if (EvalID !== "" && !detach) return await monitorEvaluation(target, EvalID, verbose);
  print(EvalID === "" ? `Deployment "${ID}" updated` : `Evaluation ID: ${EvalID}`);
  return 0;
}
