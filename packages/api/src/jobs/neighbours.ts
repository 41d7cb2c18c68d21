// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how the API writes a reference
// Jobs that use Consul or Vault run on nodes that have it, where the servers' configuration says that there is one.
import { Constraint, type Job, type Task, type TaskGroup, WorkloadIdentity } from "@steppe/proto";
import type { VaultIdentity } from "@steppe/server";

/** What the servers' configuration names. */
export interface Neighbours {
  readonly consul: boolean;
  readonly vault: boolean;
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

/** Changes the job, as Nomad's servers do. */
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

/** Node agents log in with the identity of this name. */
function identifyToVault({ Vault, Identities }: Task, wanted: VaultIdentity | undefined): void {
  if (Vault === undefined || wanted === undefined) return;
  const Name = `vault_${Vault.Cluster || "default"}`;
  if (Identities.some((it) => it.Name === Name)) return;
  const { audience, ttlMs } = wanted;
  Identities.push(WorkloadIdentity.create({ Name, Audience: [...audience], TTL: ttlMs * 1e6 }));
}
