// Nothing uses a state below the log version of `OLDEST_PEER`, so only `apply` knows the rules of earlier versions.
//
// 1. A server whose state is below that version catches up with the log, which may bring the raise.
// 2. Otherwise it appends the raise: to its own log version if the log is new. An older release would stop at that
//    entry, so the raise of a used log waits until no such server is heard.
// 3. All servers propose the raise under one request ID, so only the first takes effect. The outcome names its server,
//    which then uploads a snapshot, also after a restart. That replaces an incomplete one (`upgrade/`).

import { pause, RETRY_MS, retry } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import { OLDEST_PEER, whyTooOld } from "@steppe/model/version";
import { type Member, MemberList } from "@steppe/proto";
import { ALIVE } from "@steppe/rpc";
import { KNOWN_AFTER_MS, logVersionOf, MEMBERS } from "./membership/membership.ts";
import type { OpenedReplica } from "./replica/open-replica.ts";
import { catchUp } from "./replica/read.ts";
import type { Replica } from "./replica/replica.ts";
import type { ServerSettings } from "./settings.ts";
import { keepSnapshots } from "./snapshots/snapshots.ts";

const CATCH_UP_MS = 10_000;

export interface RaiseDeps {
  readonly config: ServerSettings;
  readonly opened: OpenedReplica;
  readonly self: Member;
  readonly clock: Clock;
  readonly logger: Logger;
}

function isRaised({ view }: Pick<Replica, "view">): boolean {
  return view.logVersion >= OLDEST_PEER.logVersion;
}

/** Resolves once the replica has applied the raise. Rejects when the signal aborts or the replica stops. */
export async function untilRaised(replica: Pick<Replica, "view" | "applier">, signal?: AbortSignal): Promise<void> {
  while (!isRaised(replica)) await replica.applier.waitFor(replica.view.index + 1, signal);
}

/** Like `untilRaised`, but appends the raise if the log lacks it. */
export async function raiseBeforeServing(deps: RaiseDeps, signal: AbortSignal): Promise<void> {
  const { config, self, clock, logger } = deps;
  const { replica, local, loadedIndex } = deps.opened;
  const over = new AbortController();
  void retry(
    clock,
    over.signal,
    () => appendRaise(deps, over.signal),
    (err) => {
      logger.warn({ err }, "not serving: cannot catch up with the log and raise its version; trying again");
      return RETRY_MS;
    },
  );
  try {
    await untilRaised(replica, signal);
  } finally {
    over.abort();
  }
  const version = OLDEST_PEER.logVersion;
  const raise = replica.state.outcomeOf(requestIdOf(version));
  if (raise?.Fingerprint !== self.Name || raise.Index <= loadedIndex) return;
  logger.info({ version }, "raised the log version");
  // The log still has every entry, so a failure loses nothing, and must not keep the region down.
  await keepSnapshots({ config, replica, local, clock, logger, leads: () => true })
    .take()
    .catch((err: unknown) => logger.error({ err }, "cannot replace the log's snapshot"));
}

async function appendRaise(deps: RaiseDeps, signal: AbortSignal): Promise<void> {
  const { opened, self, clock, logger } = deps;
  const { replica } = opened;
  while (opened.isReplaying()) await replica.applier.waitFor(replica.view.index + 1, signal);
  if (!isRaised(replica)) await catchUp(replica, false, CATCH_UP_MS, clock);
  if (isRaised(replica)) return;
  const isNew = replica.view.lease === undefined;
  const Version = isNew ? logVersionOf(self) : OLDEST_PEER.logVersion;
  if (!isNew && opened.settings.kind !== "embedded") await untilOlderServersStop(deps, signal);
  signal.throwIfAborted();
  if (!isNew) logger.info({ from: replica.view.logVersion, version: Version }, "raising the log version");
  const options = { requestId: requestIdOf(Version), fingerprint: self.Name, signal };
  await replica.proposer.propose({ $case: "RaiseLogVersion", value: { Version } }, options);
}

function requestIdOf(version: number): string {
  return `raise-log-version-${version}`;
}

async function untilOlderServersStop({ opened, clock, logger }: RaiseDeps, signal: AbortSignal): Promise<void> {
  const named = new Set<string>();
  let quietAtMs = clock.monotonicMs() + KNOWN_AFTER_MS;
  const hear = (payload: Uint8Array) => {
    const [sender] = MemberList.decode(payload).Members;
    const why = sender?.Status === ALIVE ? whyTooOld(`server ${sender.Name}`, sender.Tags.steppe) : undefined;
    if (why === undefined) return;
    quietAtMs = clock.monotonicMs() + KNOWN_AFTER_MS;
    if (!named.has(why)) logger.error({}, `not serving: ${why}; waiting until that server has stopped`);
    named.add(why);
  };
  const heard = new AbortController();
  opened.bus.subscribe(MEMBERS, hear, heard.signal);
  while (!signal.aborted && clock.monotonicMs() < quietAtMs) await pause(clock, RETRY_MS, signal);
  heard.abort();
}
