// Finds the variables that a job uses, as far as its specification shows them.
import { variableName } from "@steppe/access";
import type { Job, JobVariable, Task } from "@steppe/proto";
import { variableKey } from "@steppe/state";
import type { ReadCall } from "../calls.ts";
import { VARIABLES } from "../lists/orders.ts";

/** Matches a template's read of a literal `path` or `path@namespace`. Skips reads that also name a region. */
const READ = /\bnomadVar(Exists)?\s+["`]([\w~/-]+)(?:@([\w-]+))?["`]/g;

interface Named {
  readonly Namespace: string;
  readonly Path: string;
  /** The template checks whether the variable exists, so the task can run without it. */
  readonly isOptional: boolean;
}

/**
 * The variables that the job's tasks require, even if missing in this region, plus the existing variables that the job
 * reads optionally or that lie under `nomad/jobs/<job ID>`.
 */
export function variablesOf(job: Job, call: ReadCall): JobVariable[] {
  const { variables } = call.view;
  const named = job.TaskGroups.flatMap(({ Tasks }) => Tasks.flatMap((task) => namedBy(task, job.Namespace)));
  const below = VARIABLES.withPrefix(call.view, job.Namespace, `nomad/jobs/${job.ID}`).from();
  const own = [...below].filter(({ Path }) => `${Path}/`.startsWith(`nomad/jobs/${job.ID}/`));
  const mayList = ({ Namespace, Path }: Omit<Named, "isOptional">) =>
    call.allows("variables", variableName(Namespace, Path), "list", "read");
  // The job's tasks may read its paths under `nomad/jobs`, so do not hide those from a caller who may submit the job.
  const granted = new Set(call.allows("namespace", job.Namespace, "submit-job", "register-job") ? grantedTo(job) : []);
  const visible = named.filter((it) => mayList(it) || (it.Namespace === job.Namespace && granted.has(it.Path)));
  const used = new Map<string, JobVariable>();
  for (const it of [...visible, ...own.filter(mayList)]) {
    const { Namespace, Path } = it;
    const stored = variables.get(Namespace, Path);
    if (stored === undefined && "isOptional" in it && it.isOptional) continue;
    const Regions = stored?.Regions ?? [];
    used.set(variableKey(Namespace, Path), { Namespace, Path, Exists: stored !== undefined, Regions });
  }
  return [...used.values()];
}

function namedBy({ Templates, Secrets }: Task, namespace: string): Named[] {
  const inTemplates = Templates.flatMap(({ EmbeddedTmpl }) => {
    const reads = [...(EmbeddedTmpl ?? "").matchAll(READ)];
    const asked = new Set(reads.flatMap(([, exists, path]) => (exists ? path : [])));
    return reads.map(([, , Path = "", Namespace = namespace]) => ({ Namespace, Path, isOptional: asked.has(Path) }));
  });
  const inSecrets = Secrets.filter(({ Provider, Path }) => Provider === "nomad" && !Path.includes("${")).map(
    ({ Path, Config }) => ({ Namespace: String(Config?.namespace ?? namespace), Path, isOptional: false }),
  );
  return [...inTemplates, ...inSecrets];
}

/** The paths that a job's tasks may read without any policy. */
function grantedTo({ ID, TaskGroups }: Job): string[] {
  const below = TaskGroups.flatMap(({ Name, Tasks }) => [Name, ...Tasks.map((task) => `${Name}/${task.Name}`)]);
  return ["nomad/jobs", `nomad/jobs/${ID}`, ...below.map((it) => `nomad/jobs/${ID}/${it}`)];
}
