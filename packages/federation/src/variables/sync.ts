// Anti-entropy for replicated variables. The server that receives a write sends it to the regions that it can reach.
// This loop of the leader repairs what that misses: it compares versions with every region that shares variables, and
// sends the missing versions. It works from the state alone, so it needs no outbox, and handles a partition, a wipe and
// a restore alike.

import { pause } from "@steppe/concurrency";
import type { Call } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { addsTo, variableKey } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { isUnreachable } from "../remote-call.ts";
import type { VariableSender } from "./send.ts";

/** How often variable versions are compared with each region. Regions that are in sync exchange only a digest. */
const ROUND_MS = 1_000;
/** The retry delay after a rejection, such as for a missing namespace, which only an operator can fix. */
const RETRY_MS = 5_000;
const CALL_TIMEOUT_MS = 5_000;
/** The most variables in flight to one region. Together they are at most 1 MiB. */
const IN_FLIGHT = 16;

type SyncContext = Pick<LeaderContext, "region" | "state" | "clock" | "logger" | "knownRegions">;

/** Keeps sending other regions the variable versions that they lack, for as long as this server leads. */
export async function runVariableSync(
  context: SyncContext,
  sender: VariableSender,
  signal: AbortSignal,
): Promise<void> {
  const { region, state, clock, logger } = context;
  const busy = new Set<string>();
  const failing = new Set<string>();
  const round = async (peer: string) => {
    busy.add(peer);
    try {
      await syncWith(peer, context, sender, { signal, timeoutMs: CALL_TIMEOUT_MS });
      failing.delete(peer);
    } catch (err) {
      if (!signal.aborted && !isUnreachable(err)) {
        logger[failing.has(peer) ? "debug" : "warn"]({ err, region: peer }, "cannot replicate variables; trying again");
        failing.add(peer);
        await pause(clock, RETRY_MS, signal);
      }
    }
    busy.delete(peer);
  };
  do {
    for (const peer of state.variables.versionsByPeer.keys())
      if (peer !== region && !busy.has(peer) && context.knownRegions().includes(peer)) void round(peer);
  } while (await pause(clock, ROUND_MS, signal));
}

/** A variable that is rejected does not hold up the others; its error is thrown at the end. */
async function syncWith(peer: string, context: SyncContext, sender: VariableSender, call: Call): Promise<void> {
  const { region, state, logger } = context;
  const shared = state.variables.versionsByPeer.get(peer);
  if (shared === undefined) return;
  const request = { Query: QueryOptions.create({ AllowStale: true }), Peer: region, Digest: shared.digest };
  const { Same, Versions } = await sender.route(peer).variableVersions(request, call);
  if (Same) return;
  const theirs = new Map(Versions.map((it) => [variableKey(it.Namespace, it.Path), it]));
  const lacking = [...shared].filter(([key, version]) => addsTo(version, theirs.get(key)));
  const errors: unknown[] = [];
  let count = 0;
  while (lacking.length > 0 && !call.signal.aborted && !errors.some(isUnreachable)) {
    const sends = lacking.splice(0, IN_FLIGHT).map(([key, it]) => sender.send(peer, it, theirs.get(key), call));
    for (const result of await Promise.allSettled(sends)) {
      if (result.status === "rejected") errors.push(result.reason);
      else if (result.value) count += 1;
    }
  }
  if (count > 0) logger.info({ region: peer, variables: count }, "replicated variables that a region was missing");
  if (errors.length > 0) throw errors.at(-1);
}
