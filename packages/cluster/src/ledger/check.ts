// Reads back a region's jobs and variables, and stores for each acknowledged write in the ledger whether it is
// confirmed or lost.
import type { ApiClient, JobListStub } from "@steppe/api-client";
import type { ClusterProcess } from "../process.ts";
import { directApi, fromAnyServer, readLog } from "./direct.ts";
import { findOrphanedDispatches } from "./dispatches.ts";
import { type Entries, type Entry, isTestVariable, keyOf, type Subject, type Verdict } from "./entries.ts";
import { beforeRollback, type Contents, judge, type Stored, wasWiped, withLog } from "./judge.ts";
import type { CheckedRegion } from "./summary.ts";
import type { RegionView } from "./views.ts";

interface Reading extends Contents {
  readonly server: ClusterProcess;
  readonly jobs: readonly JobListStub[];
}

/**
 * Updates the entries of writes that `region` has queued for other regions. A delivered write becomes a normal entry.
 */
export async function checkQueue(region: RegionView, store: Entries): Promise<void> {
  const waiting = store.all().filter(({ queue, count }) => queue?.region === region.name && count > 0);
  if (waiting.length === 0) return;
  const found = await fromAnyServer(region, async (server) => {
    const writes = await directApi(region, server).call("GET /v1/queued-writes");
    const statuses = new Map(writes.map(({ ID, Status }) => [ID, Status]));
    return { statuses, log: await readLog(region, server) };
  });
  if (found === undefined) return;
  for (const { id, queue, log } of waiting) {
    const status = found.statuses.get(queue?.id ?? "");
    if (status === "done") store.update(id, { queue: undefined, log: undefined, verdict: "unchecked" });
    // The write no longer counts as acknowledged: its 202 response promised only an attempt to deliver it.
    else if (status === "refused" || status === "expired") store.update(id, { count: 0 });
    // A wipe of this region erased its queue. Only the target region can show whether the write was delivered first.
    else if (status === undefined && wasWiped(log, found.log))
      store.update(id, { queue: undefined, log: undefined, mayBeUndelivered: true });
  }
}

/**
 * Checks which of the region's acknowledged writes have survived. `active` has the entry IDs of the test variables
 * (those that the ledger itself writes) that are still being written. The other test variables are deleted from the
 * region once they have a verdict.
 */
export async function checkRegion(
  region: RegionView,
  store: Entries,
  active: ReadonlySet<number>,
): Promise<CheckedRegion> {
  // List the entries first, because reading the region may miss a write that is acknowledged while it runs.
  const all = store.of(region.name);
  const idle = all.filter((entry) => isTestVariable(entry) && !active.has(entry.id));
  const queued = all.filter(({ queue }) => queue !== undefined);
  const applied = all.filter(({ queue }) => queue === undefined);
  const reading = await fromAnyServer(region, (server) => readRegion(region, server));
  if (reading === undefined) {
    const entries = all.map((entry): Entry => (entry.verdict === "lost" ? entry : { ...entry, verdict: "unchecked" }));
    return { region: region.name, wasAsked: false, entries };
  }
  const api = directApi(region, reading.server);
  const readJob = (name: { id: string }) => api.call("GET /v1/job/{id}", name);
  await findOrphanedDispatches(store, region.name, reading.jobs, readJob).catch(() => undefined);
  const measured: Entry[] = [];
  for (const entry of applied) measured.push(await measureRollback(store, withLog(entry, reading.log), reading, api));
  const judged = judgeAndStore(store, measured, reading);
  for (const entry of idle) await deleteTestVariable(region, store, entry, reading);
  return { region: region.name, wasAsked: true, entries: [...judged, ...queued] };
}

async function readRegion(region: RegionView, server: ClusterProcess): Promise<Reading> {
  const api = directApi(region, server).with({ namespace: "*" });
  const log = await readLog(region, server);
  const jobs = await api.reply("GET /v1/jobs");
  const variables = await api.reply("GET /v1/vars");
  if (log !== (await readLog(region, server))) return await readRegion(region, server);
  const objects = new Map<string, Stored>();
  const put = (kind: Subject["kind"], namespace: string, name: string, createIndex: number, modifyIndex: number) =>
    objects.set(keyOf({ kind, namespace, name }), { createIndex, modifyIndex });
  for (const job of jobs.body) put("job", job.Namespace, job.ID, job.CreateIndex, job.JobModifyIndex);
  for (const it of variables.body) put("variable", it.Namespace, it.Path, it.CreateIndex, it.ModifyIndex);
  return { server, log, objects, jobs: jobs.body, jobsIndex: jobs.index, variablesIndex: variables.index };
}

/** If a test variable holds the value of an earlier write, counts only the writes after that write as lost. */
async function measureRollback(store: Entries, entry: Entry, { objects }: Contents, api: ApiClient): Promise<Entry> {
  const index = objects.get(keyOf(entry))?.modifyIndex ?? entry.index;
  if (!isTestVariable(entry) || index >= entry.index) return entry;
  const kept = (await api.call("GET /v1/var/{id}", { id: entry.name }).catch(() => undefined))?.Items?.count;
  if (kept === undefined) return entry;
  store.update(entry.id, { index, rolledBack: entry.count - Number(kept), isRetired: false });
  return store.get(entry.id);
}

function judgeAndStore(store: Entries, entries: readonly Entry[], contents: Contents): Entry[] {
  const verdicts = judge(entries, contents);
  // If a write is lost although the region's log still has the same ID, the log's files were rolled back. Judge the
  // entries up to that write as if they had been in a separate log.
  const last = entries.findLastIndex(({ log }, n) => verdicts[n] === "lost" && log && log === contents.log);
  if (last >= 0) {
    const renamed = entries.map((entry, n) => (n <= last ? { ...entry, log: beforeRollback(entry.log) } : entry));
    return judgeAndStore(store, renamed, contents);
  }
  return entries.map((entry, n) => {
    const verdict = verdicts[n] as Verdict;
    const isInCurrentLog = verdict === "confirmed" && entry.count > 0 && !wasWiped(entry.log, contents.log);
    const log = isInCurrentLog ? contents.log : entry.log;
    store.update(entry.id, { verdict, ...(log !== undefined && { log }) });
    return { ...entry, verdict, doubled: store.get(entry.id).doubled };
  });
}

async function deleteTestVariable(
  region: RegionView,
  store: Entries,
  entry: Entry,
  { server, objects }: Reading,
): Promise<void> {
  if (!objects.has(keyOf(entry))) return;
  // Save before deleting, or after a crash of this process the deletion would look like a lost write. The next check
  // retries a failed deletion.
  store.update(entry.id, { isRetired: true });
  store.save();
  const api = directApi(region, server, 2_000);
  await api.call("DELETE /v1/var/{id}", { id: entry.name }).catch(() => undefined);
}
