// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how the API writes a reference
// Removes what Nomad's servers add to a job when they store it. The additions describe Nomad's nodes and defaults: on
// Steppe they would keep the job from being placed, or make its unchanged job file count as an update.
import type { Job } from "@steppe/api-client";

type Group = NonNullable<Job["TaskGroups"]>[number];
type Task = NonNullable<Group["Tasks"]>[number];
type Service = NonNullable<Group["Services"]>[number];
type Constraint = NonNullable<Group["Constraints"]>[number];

type Implied = readonly [attribute: string, operand: string, value: string];
/** Whether the job's source contains all these strings. Undefined if Nomad has not stored the source. */
type IsWritten = (...texts: readonly string[]) => boolean | undefined;

const BRIDGE_PLUGINS = ["bridge", "firewall", "host-local", "loopback", "portmap"];

/**
 * The job as its author submitted it. `source`, the original job file, shows whether something that looks like an
 * addition by Nomad was written by the author.
 */
export function withoutAdditions(job: Job, source: string | undefined): Job {
  const isWritten: IsWritten = (...texts) =>
    source === undefined ? undefined : texts.every((it) => source.includes(it));
  // For a secret in any group, Nomad adds a constraint to every group.
  const secrets = (job.TaskGroups ?? []).flatMap(tasksOf).flatMap(({ Secrets }) => Secrets ?? []);
  const ofJob = secrets.map(({ Provider }): Implied => [`plugins.secrets.${Provider}.version`, "is_set", ""]);
  return { ...job, TaskGroups: (job.TaskGroups ?? []).map((group) => groupWithout(group, ofJob, isWritten)) };
}

function groupWithout(group: Group, ofJob: readonly Implied[], isWritten: IsWritten): Group {
  return {
    ...group,
    Constraints: ownConstraints(group, [...ofJob, ...impliedByGroup(group)], isWritten),
    Services: (group.Services ?? []).map((it) => serviceWithout(it, isWritten)),
    Tasks: tasksOf(group).map((it) => taskWithout(it, isWritten)),
  };
}

/** A Vault identity stays, even if Nomad's configuration added it: Vault's roles are bound to its audience. */
function taskWithout(task: Task, isWritten: IsWritten): Task {
  return {
    ...task,
    Constraints: ownConstraints(task, impliedByConsul(task.Services ?? [], task.Consul), isWritten),
    Services: (task.Services ?? []).map((it) => serviceWithout(it, isWritten)),
    Identity: ownIdentity(task.Identity),
    Identities: (task.Identities ?? []).filter(({ Name }) => !Name.startsWith("consul_") || isWritten(Name) !== false),
  };
}

function serviceWithout(service: Service, isWritten: IsWritten): Service {
  const { Identity } = service;
  if (service.Provider === "nomad") return { ...service, Cluster: "" };
  if (Identity == null) return service;
  const isOwn = isWritten(...(Identity.Audience ?? [])) !== false;
  return { ...service, Identity: isOwn ? { ...Identity, Name: "", ServiceName: "" } : null };
}

/** Undoes the default identity, with the audience `nomadproject.io`, that Nomad gives every stored task. */
function ownIdentity(identity: Task["Identity"]): Task["Identity"] {
  if (identity?.Audience?.join() !== "nomadproject.io") return identity;
  const isInFile = identity.Env || identity.File || identity.TTL || identity.ChangeMode || identity.ExtraClaims?.length;
  return isInFile ? { ...identity, Audience: null } : null;
}

function ownConstraints(
  { Constraints }: Group | Task,
  implied: readonly Implied[],
  isWritten: IsWritten,
): Constraint[] {
  return (Constraints ?? []).filter(({ LTarget, Operand, RTarget }) => {
    const match = implied.find(
      ([name, op, value]) => LTarget === `\${attr.${name}}` && Operand === op && RTarget === value,
    );
    return match === undefined || isWritten(`attr.${match[0]}`, RTarget) === true;
  });
}

/** The constraints that Nomad adds for the features that the group uses. Any other constraint is the author's. */
function impliedByGroup(group: Group): Implied[] {
  const tasks = tasksOf(group);
  const services = [group, ...tasks].flatMap(({ Services }) => Services ?? []);
  const native = services.filter(({ Provider }) => Provider === "nomad");
  const when = (isUsed: boolean, ...implied: Implied[]) => (isUsed ? implied : []);
  const version = (minimum: string): Implied => ["nomad.version", "semver", `>= ${minimum}`];
  const plugin = (name: string, minimum: string): Implied => [`plugins.cni.version.${name}`, "semver", `>= ${minimum}`];
  const signals = [...new Set(tasks.flatMap(signalsOf))].sort();
  const hasIdentities = services.some((it) => it.Identity != null) || tasks.some((it) => it.Identities?.length);
  const isBridged = (group.Networks ?? []).some(({ Mode }) => Mode === "bridge");
  const hasNuma = tasks.some(({ Resources }) => Resources?.NUMA != null);
  return [
    ...impliedByConsul(services, group.Consul),
    ...tasks.flatMap(({ Vault }) => (Vault == null ? [] : [vaultVersion(Vault.Cluster)])),
    ...when(signals.length > 0, ["os.signals", "set_contains", signals.join()]),
    ...when(native.length > 0, ["nomad.service_discovery", "=", "true"]),
    ...when(
      native.some(({ Checks }) => Checks?.length),
      version("1.4.0"),
    ),
    ...when(hasIdentities, version("1.7.0-a")),
    ...when(isBridged, ...BRIDGE_PLUGINS.map((name) => plugin(name, "0.4.0"))),
    ...when(hasNuma, version("1.6.3-dev"), ["kernel.name", "=", "linux"]),
  ];
}

function impliedByConsul(services: readonly Service[], block: Group["Consul"]): Implied[] {
  const clusters = services.filter(({ Provider }) => ["", "consul"].includes(Provider)).map(({ Cluster }) => Cluster);
  // The minimum Consul version depends on the Nomad release that stored the job, so match either minimum.
  const versions = clusters.flatMap((cluster) =>
    [">= 1.7.0", ">= 1.8.0"].map((value): Implied => [attributeOf("consul", cluster, "version"), "semver", value]),
  );
  if (!block?.Partition) return versions;
  return [...versions, [attributeOf("consul", block.Cluster, "partition"), "=", block.Partition]];
}

function vaultVersion(cluster: string): Implied {
  return [attributeOf("vault", cluster, "version"), "semver", isDefault(cluster) ? ">= 0.6.1" : ">= 1.11.0"];
}

function attributeOf(product: string, cluster: string, name: string): string {
  return isDefault(cluster) ? `${product}.${name}` : `${product}.${cluster}.${name}`;
}

function signalsOf({ KillSignal, Vault, Templates }: Task): string[] {
  const changes = [Vault, ...(Templates ?? [])].map((it) => (it?.ChangeMode === "signal" ? it.ChangeSignal : ""));
  return [KillSignal, ...changes].flatMap((it) => it || []);
}

const isDefault = (cluster: string | undefined): boolean => !cluster || cluster === "default";
const tasksOf = ({ Tasks }: Group): readonly Task[] => Tasks ?? [];
