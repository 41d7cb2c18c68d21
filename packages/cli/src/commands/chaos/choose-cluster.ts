// Chooses the cluster for a chaos run: the running cluster, or a new one.
import { resolve } from "node:path";
import {
  type ChaosResult,
  CLUSTER_IN_USE,
  checkForNewCluster,
  checkPlan,
  layoutOf,
  type Plan,
  type RunOptions,
  runPlan,
  shapeDifferences,
  sharedResource,
  withRequirements,
} from "@steppe/chaos";
import { AttachedCluster, defaultFolder, NoCluster } from "@steppe/cluster";
import { UsageError } from "../../command-line.ts";
import { checkUpFlags, givenUpFlags, start } from "../cluster/up-flags.ts";
import { type ChaosFlags, upFlagsOf } from "./flags.ts";

type Runner = (options: RunOptions) => Promise<ChaosResult>;
type Log = (line: string) => void;

interface TrialCluster {
  readonly run: (plan: Plan, options: RunOptions) => Promise<ChaosResult>;
  /** Describes a resource that concurrent trials would share; undefined if there is none. */
  readonly shared: string | undefined;
}

const USUAL_HTTP_PORT = 4646;
/** An API address of a cluster on its usual ports: 4646, 4656, 5646 and so on. */
const USUAL_ADDRESS = /(localhost|127\.0\.0\.1):[4-6]6[4-6]6\b/;

/** Chooses a cluster and checks the plan against it. Nothing starts or changes until the runner is called. */
export async function chooseCluster(plan: Plan, flags: ChaosFlags, log: Log): Promise<Runner> {
  const folder = resolve(flags.dir ?? defaultFolder());
  const running = await findRunning(folder, flags);
  if (running === undefined) return onNewCluster(plan, flags, flags.dir && folder, log);
  const differences = shapeDifferences(plan.cluster, layoutOf(running).shape);
  const ofProject = projectDifference(plan, running);
  if (ofProject !== undefined && flags.dir !== undefined)
    throw new UsageError(`the cluster running in ${folder} ${ofProject}: omit -dir, or use another one`);
  const needsAnother = differences.length > 0 && flags.dir === undefined;
  // The -compose flags describe what to test, like a scenario file, so they are allowed with a running cluster.
  const given = givenUpFlags(flags)
    .filter((it) => !it.startsWith("-compose"))
    .join(", ");
  if (given !== "" && !(needsAnother && plan.project)) {
    throw new UsageError(
      `${given} cannot be applied to the cluster already running in ${folder}: omit these flags, or use another -dir to start a new cluster`,
    );
  }
  if (needsAnother) {
    log(
      ofProject === undefined
        ? `Not using the running cluster, because it does not match the scenario: ${differences.join("; ")}`
        : `The running cluster ${ofProject}, so this run starts a temporary cluster beside it`,
    );
    return onNewCluster(plan, flags, undefined, log);
  }
  const checked = await checkPlan(running, plan);
  if (!(await running.lock())) throw new Error(CLUSTER_IN_USE);
  return (options) => {
    log(`Using the cluster in ${folder}${plan.jobs.length > 0 ? "; the jobs will stay in it" : ""}`);
    return runPlan(running, checked, options);
  };
}

/** `chaos search` needs fresh data for each trial, so it never uses a running cluster. */
export async function chooseTrialCluster(first: Plan, flags: ChaosFlags): Promise<TrialCluster> {
  const folder = flags.dir && resolve(flags.dir);
  if (folder && (await findRunning(folder, flags)) !== undefined)
    throw new UsageError(`a cluster is running in ${folder}, but a search starts a new one for each trial: omit -dir`);
  onNewCluster(first, flags, folder, () => {});
  // One trial at a time uses the directory from -dir. Concurrent trials get temporary directories.
  const free = folder ? [folder] : [];
  const run: TrialCluster["run"] = async (plan, options) => {
    const own = free.pop();
    try {
      return await onNewCluster(plan, flags, own, (line) => options.onProgress?.(line))(options);
    } finally {
      if (own !== undefined) free.push(own);
    }
  };
  return { run, shared: sharedResource({ ...first, cluster: { httpPort: httpPortOf(first), ...first.cluster } }) };
}

/**
 * Says how the running cluster's Compose project differs from the plan's. Undefined if both have the same Compose
 * files, or the plan names no such files.
 */
function projectDifference({ cluster: { compose } }: Plan, running: AttachedCluster): string | undefined {
  const { shape } = layoutOf(running);
  if (shapeDifferences({ compose }, shape).length === 0) return undefined;
  if (shape.compose === undefined) return "has no Compose project";
  return `has another Compose project (${[shape.compose].flat().join(", ")})`;
}

function httpPortOf({ probes, jobs }: Plan): number {
  return USUAL_ADDRESS.test(JSON.stringify([probes, jobs])) ? USUAL_HTTP_PORT : 0;
}

async function findRunning(folder: string, { dir }: ChaosFlags): Promise<AttachedCluster | undefined> {
  try {
    return await AttachedCluster.find(folder);
  } catch (error) {
    if (!(error instanceof NoCluster) || error.reason === "changing") throw error;
    if (error.reason === "absent" || dir === undefined) return undefined;
    throw new Error(`${folder} contains a stopped cluster: resume it with \`steppe cluster up\`, or use another -dir`);
  }
}

/** Without `folder`, uses a temporary directory, so runs do not collide with each other or a stopped cluster. */
function onNewCluster(written: Plan, given: ChaosFlags, folder: string | undefined, log: Log): Runner {
  const plan = withRequirements(written);
  const { image, docker } = plan.cluster;
  // The network interface is specific to this machine, so it comes from the flags and never from the scenario.
  const flags = {
    ...upFlagsOf({ httpPort: httpPortOf(plan), ...plan.cluster }),
    "network-interface": given["network-interface"],
  };
  checkUpFlags(flags);
  if (image !== undefined && !docker)
    throw new Error("the scenario sets image, which requires docker = true or -docker");
  checkForNewCluster(plan);
  return async (options) => {
    const cluster = await start(flags, {
      folder,
      signal: options.signal,
      onProgress: log,
      logFolder: false,
      ...(image && { image }),
    });
    try {
      return await runPlan(cluster, await checkPlan(cluster, plan), { ...options, isDisposable: true });
    } finally {
      log("Removing the cluster");
      // A failure to remove the cluster must not replace the run's result, whose report is already written.
      await cluster
        .close()
        .catch((error) => log(`Warning: the cluster in ${cluster.folder} was not removed: ${error.message}`));
    }
  };
}
