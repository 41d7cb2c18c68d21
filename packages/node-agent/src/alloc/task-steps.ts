import { join } from "node:path";
import type { Clock, Logger, Random } from "@steppe/model";
import type { AssignedAllocation, Node, Task } from "@steppe/proto";
import { artifactStep } from "../artifacts/artifact-step.ts";
import type { ArtifactConfig } from "../config.ts";
import type { ConsulRegistry } from "../consul/registry.ts";
import { driverOf } from "../drivers/driver.ts";
import type { PrestartStep } from "../task/prestart.ts";
import { dispatchPayloadStep } from "../task/steps/dispatch-payload.ts";
import { identityStep, type SignIdentity, shownIdentities } from "../task/steps/identity.ts";
import { SecretsStep } from "../task/steps/secrets.ts";
import { sharedLinkStep, writesBelowAlloc } from "../task/steps/shared-link.ts";
import { type ServeTask, TaskApiStep } from "../task/steps/task-api.ts";
import type { RegionReads } from "../template/queries.ts";
import { secretStep } from "../template/secret-step.ts";
import { templateStep } from "../template/template-step.ts";
import type { VaultApi } from "../vault/vault-api.ts";
import { VaultStep } from "../vault/vault-step.ts";
import { volumeStep } from "../volumes/host-volumes.ts";
import type { TaskPlace } from "./task-context.ts";

export interface StepDeps {
  readonly reads: RegionReads;
  /** Undefined if Consul is not configured. */
  readonly consul?: ConsulRegistry | undefined;
  readonly vault?: VaultApi | undefined;
  readonly secretsTmpfs?: boolean;
  /** See `ClientConfig.pluginDir`. */
  readonly pluginDir?: string;
  readonly refusalsMax?: number | undefined;
  readonly artifacts?: ArtifactConfig;
  readonly sign: SignIdentity;
  /** If undefined, tasks get no Task API socket. */
  readonly serveTask?: ServeTask | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** A task's prestart steps, in order. Templates come last, because they may read the output of the other steps. */
export function stepsOf(task: Task, place: TaskPlace, deps: StepDeps): PrestartStep[] {
  const { job, group, node, dir, drivers, assigned } = place;
  const steps: PrestartStep[] = [];
  const filesystem = driverOf(task, drivers)?.filesystem;
  // A chroot needs no symlink: the shared directory is already mounted at `alloc/`.
  if (filesystem !== "chroot" && writesBelowAlloc(task)) steps.push(sharedLinkStep);
  const secrets = new SecretsStep(task, filesystem, deps.logger);
  // A mock task has no process, and load tests start thousands of them.
  if (deps.secretsTmpfs && task.Driver !== "mock_driver") steps.push(secrets);
  if (task.DispatchPayload !== undefined)
    steps.push(dispatchPayloadStep(job, task, join(dir.task(task.Name), "local")));
  const identities = shownIdentities(task);
  if (identities.length > 0) {
    const sign = (name: string, signal: AbortSignal) => deps.sign(assigned.ID, task.Name, name, signal);
    steps.push(identityStep({ ...deps, identities, sign, driver: task.Driver }));
    // Only a task with an identity can authenticate to the Task API, so other tasks get no socket.
    if (deps.serveTask !== undefined) steps.push(new TaskApiStep(deps.serveTask, deps.logger));
  }
  if (task.VolumeMounts.length > 0) {
    steps.push(volumeStep({ task, group, node, driver: drivers.get(task.Driver), index: assigned.NameIndex }));
  }
  const vault = vaultStepOf(task, assigned.ID, deps);
  if (vault !== undefined) steps.push(vault);
  const reader = { namespace: assigned.Namespace, token: tokenOf(assigned, node, task.Name) };
  const sources = { ...deps, ...reader, task, consul: deps.consul?.api, vault };
  if (task.Secrets.length > 0) steps.push(secretStep(sources, deps.pluginDir ?? ""));
  if (task.Artifacts.length > 0) {
    steps.push(artifactStep(task, deps.clock, (path) => secrets.wasEmptied(path), deps.artifacts));
  }
  if (task.Templates.length > 0) steps.push(templateStep(sources));
  return steps;
}

/** Only a job that an earlier release accepted can have a `vault` block on a node without Vault. It gets no token. */
function vaultStepOf(task: Task, allocId: string, { vault: api, ...deps }: StepDeps): VaultStep | undefined {
  const { Vault: vault, Name, Identities } = task;
  if (vault === undefined || api === undefined) return undefined;
  const wanted = Identities.find((it) => it.Name === `vault_${vault.Cluster || "default"}`)?.Name;
  const identity = async (name: string) => (await deps.sign(allocId, Name, name, new AbortController().signal)).JWT;
  return new VaultStep({ ...deps, api, vault, identity: wanted === undefined ? undefined : () => identity(wanted) });
}

/** The token with which the node reads from the servers on behalf of an allocation, or of one of its tasks. */
export function tokenOf({ ID }: AssignedAllocation, { SecretID }: Node, task = ""): string {
  return `alloc:${ID}${task === "" ? "" : `/${task}`}:${SecretID}`;
}
