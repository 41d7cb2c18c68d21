import { directApi, fromAnyServer, readLog } from "./direct.ts";
import type { Entries } from "./entries.ts";
import { beganAnew } from "./judge.ts";
import type { RegionView } from "./views.ts";

/** Follows up the writes that `region` has queued for others. One that was delivered becomes an ordinary entry. */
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
    // A 202 promises an attempt, not success.
    else if (status === "refused" || status === "expired") store.update(id, { count: 0 });
    // It may have been delivered before the queue was erased, so only its own region can tell.
    else if (status === undefined && beganAnew(log, found.log))
      store.update(id, { queue: undefined, log: undefined, mayBeUndelivered: true });
  }
}
