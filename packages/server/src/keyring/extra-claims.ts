// The claim `extra_claims` of a workload identity. Only operators define its entries, in the namespace or the server's
// configuration. A job can only select among the namespace's optional entries.
import { own, type Task, type WorkloadIdentity } from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";

type Claims = Readonly<Record<string, string>>;

export interface Workload {
  readonly allocation: AllocationView;
  readonly task: Task;
  readonly identity: WorkloadIdentity;
}

/** Returns undefined if no claims apply. `forVault` holds the server's configured claims for Vault identities. */
export function extraClaims(view: StateView, workload: Workload, forVault: Claims = {}): Claims | undefined {
  const { allocation, identity } = workload;
  const { RequiredExtraClaims = {}, OptionalExtraClaims = {} } = view.namespaces.get(allocation.Namespace) ?? {};
  const entries = [
    ...Object.entries(RequiredExtraClaims),
    ...Object.entries(OptionalExtraClaims).filter(([name]) => identity.ExtraClaims.includes(name)),
    ...Object.entries(isForVault(identity) ? forVault : {}),
  ];
  if (entries.length === 0) return undefined;
  const variables = variablesOf(view, workload);
  const expand = (text: string) =>
    text.replace(/\$\{([^}]+)\}/g, (whole, name: string) => own(variables, name) ?? whole);
  return Object.fromEntries(entries.map(([name, text]) => [name, expand(text)]));
}

function variablesOf({ nodes }: StateView, { allocation, task, identity }: Workload): Claims {
  const { Job: job } = allocation;
  const node = nodes.get(allocation.NodeID);
  const vault = isForVault(identity) ? task.Vault : undefined;
  return {
    ...Object.fromEntries(Object.entries(job.Meta).map(([key, value]) => [`job.meta.${key}`, value])),
    "job.region": job.Region,
    "job.namespace": job.Namespace,
    "job.id": job.ParentID || job.ID,
    "job.node_pool": job.NodePool,
    "group.name": allocation.TaskGroup,
    "alloc.id": allocation.ID,
    "task.name": task.Name,
    "node.id": allocation.NodeID,
    "node.datacenter": node?.Datacenter ?? "",
    "node.pool": node?.NodePool ?? "",
    "node.class": node?.NodeClass ?? "",
    "vault.cluster": vault?.Cluster ?? "",
    "vault.namespace": vault?.Namespace ?? "",
    "vault.role": vault?.Role ?? "",
  };
}

function isForVault({ Name }: WorkloadIdentity): boolean {
  return Name.startsWith("vault_");
}
