// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how the API writes a reference
// Constrains jobs that use Consul or Vault to nodes that have it, if the servers are configured for that product.
import { Constraint, type Job, type Task, type TaskGroup, WorkloadIdentity } from "@steppe/proto";
import type { VaultIdentity } from "@steppe/server";

/** Whether Consul and Vault are configured on the servers. */
export interface Neighbours {
  readonly consul: boolean;
  readonly vault: boolean;
  readonly consulNamespace?: string | undefined;
  readonly vaultNamespace?: string | undefined;
  readonly vaultIdentity?: VaultIdentity | undefined;
}

const NEEDS = [
  ["consul", usesConsul, "${attr.consul.version}", ">= 1.8.0"],
  [
    "vault",
    ({ Tasks }: TaskGroup) => Tasks.some(({ Vault }: Task) => Vault !== undefined),
    "${attr.vault.version}",
    ">= 0.6.1",
  ],
] as const;

/** Adds the implicit constraints and Vault identities to the job in place, as Nomad's servers do. */
export function constrainToNeighbours(job: Job, has: Neighbours): void {
  for (const group of job.TaskGroups) {
    for (const task of group.Tasks) identifyToVault(task, has.vaultIdentity);
    for (const [name, uses, LTarget, RTarget] of NEEDS) {
      if (!has[name] || !uses(group) || group.Constraints.some((it) => it.LTarget === LTarget)) continue;
      group.Constraints.push(Constraint.create({ LTarget, RTarget, Operand: "semver" }));
    }
  }
}

function usesConsul({ Services, Tasks }: TaskGroup): boolean {
  return [...Services, ...Tasks.flatMap((task) => task.Services)].some(({ Provider }) => Provider === "consul");
}

/** Adds the default `vault_<cluster>` identity, which node agents use to log in to Vault for the task. */
function identifyToVault({ Vault, Identities }: Task, wanted: VaultIdentity | undefined): void {
  if (Vault === undefined || wanted === undefined) return;
  const Name = `vault_${Vault.Cluster || "default"}`;
  if (Identities.some((it) => it.Name === Name)) return;
  const { audience, ttlMs } = wanted;
  Identities.push(WorkloadIdentity.create({ Name, Audience: [...audience], TTL: ttlMs * 1e6 }));
}
