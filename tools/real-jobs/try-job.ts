// One job on the agent: whether its tasks run, with their templates, artifacts and volumes.
import { call, type Json, watchUntil } from "../../test/support/api.ts";

/** Resolves with what is missing; empty: nothing. Takes the job away again. */
export async function tryJob(http: string, job: Json): Promise<string[]> {
  const registered = await call("PUT", `${http}/v1/jobs`, { Job: job });
  if (registered.status !== 200) return [`refused: ${beginning(registered.text)}`];
  const url = `${http}/v1/job/${encodeURIComponent(job.ID)}`;
  try {
    const undone = String(registered.body.Warnings).match(/Not done by this version of Steppe: [^(]*/g) ?? [];
    return [...undone.map((it) => it.trim()), ...(await problemsOf(http, url, job))];
  } finally {
    await call("DELETE", `${url}?purge=true`);
    await watchUntil(`${http}/v1/allocations`, (list: Json[]) => ended(list, job.ID)).catch(() => undefined);
  }
}

function ended(list: readonly Json[], jobId: string): boolean {
  return list.every((it) => it.JobID !== jobId || !["running", "pending"].includes(it.ClientStatus));
}

async function problemsOf(http: string, url: string, job: Json): Promise<string[]> {
  const isSettled = (it: Json) => ["failed", "complete"].includes(it.ClientStatus) || allRun(it, job);
  let allocations: Json[] = [];
  const seen = (list: Json[]) => {
    allocations = list;
    return list.length >= job.TaskGroups.filter((it: Json) => it.Count !== 0).length && list.every(isSettled);
  };
  await watchUntil(`${url}/allocations`, seen).catch(() => undefined);
  if (allocations.length === 0) return unplaced((await call("GET", `${url}/evaluations`)).body);
  const waits = allocations.filter((it) => !allRun(it, job)).flatMap(reasonsOf);
  if (waits.length > 0) return waits;
  const missing = await Promise.all(allocations.map((it) => missingFiles(http, it, job)));
  return missing.flat();
}

/** Tasks that others wait for have ended well by then, and those that run after all others wait. */
function allRun({ TaskStates }: Json, job: Json): boolean {
  const tasks: Json[] = job.TaskGroups.flatMap((group: Json) => group.Tasks);
  const isLast = (name: string) => tasks.find((it) => it.Name === name)?.Lifecycle?.Hook === "poststop";
  const states = Object.entries<Json>(TaskStates ?? {});
  return (
    states.length > 0 &&
    states.every(([name, it]) => it.State === "running" || (it.State === "dead" ? !it.Failed : isLast(name)))
  );
}

function unplaced(evaluations: readonly Json[]): string[] {
  const metrics: Json[] = evaluations.flatMap((it) => Object.values(it.FailedTGAllocs ?? {}));
  const why = metrics.flatMap((it) => Object.keys({ ...it.ConstraintFiltered, ...it.DimensionExhausted }));
  return (why.length > 0 ? [...new Set(why)] : ["no reason told"]).map((it) => `not placed: ${it}`);
}

function reasonsOf({ TaskStates }: Json): string[] {
  const told = Object.values(TaskStates ?? {}).flatMap((state: Json) => {
    const last = state.Events.filter((it: Json) => /Fail|hook|Template|Driver|Setup/.test(it.Type)).at(-1);
    return last === undefined ? [] : [`${last.Type}: ${beginning(last.DisplayMessage)}`];
  });
  return told.length > 0 ? told : ["does not run, and no event says why"];
}

async function missingFiles(http: string, allocation: Json, job: Json): Promise<string[]> {
  const group = job.TaskGroups.find((it: Json) => it.Name === allocation.TaskGroup);
  const wanted = (group?.Tasks ?? []).flatMap((task: Json) => {
    const paths = [
      ...(task.Templates ?? []).map((it: Json) => it.DestPath),
      ...(task.Artifacts ?? []).map(destination),
    ];
    // Secrets are not shown to users; a task whose secret is missing does not run.
    return paths.filter((path) => !/secrets|\$\{/.test(path)).map((path) => `${task.Name}/${path}`);
  });
  const found = await Promise.all(
    wanted.map(async (path: string) => {
      const query = new URLSearchParams({ path: path.replace(/^([^/]+)\/+alloc\//, "alloc/") });
      return (await call("GET", `${http}/v1/client/fs/stat/${allocation.ID}?${query}`)).status === 200;
    }),
  );
  return wanted.filter((_: string, i: number) => found[i] !== true).map((path: string) => `missing file: ${path}`);
}

function destination(artifact: Json): string {
  return artifact.RelativeDest || "local/";
}

function beginning(text: string): string {
  return text.trim().replace(/\s+/g, " ").slice(0, 300);
}
