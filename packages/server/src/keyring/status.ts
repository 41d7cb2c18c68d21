// Reports which variables a server cannot read or write, and why. Used by health checks, logging, restores and the API.

import { pause } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { KeyringStatus, RootKey, UnreadableVariable } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { WrappingKeys } from "./wrapping-keys.ts";

/** Where a missing wrapping key can come from. */
export interface KeySources {
  readonly wrapping: WrappingKeys;
  readonly peers: {
    /** The region's servers that do not run, and so may have a key without offering it; empty if there are none. */
    absent(): string;
  };
}

export interface MonitorDeps extends KeySources {
  readonly view: StateView;
  readonly clock: Clock;
  readonly logger: Logger;
}

const CHECK_EVERY_MS = 1_000;
/** How long a region goes without a leader for the sake of an absent server, whose process may be starting. */
const ABSENT_WAIT_MS = 15_000;
const POLL_MS = 25;

export class KeyringMonitor {
  readonly #deps: MonitorDeps;
  #last: { readonly inputs: string; readonly status: KeyringStatus } | undefined;

  constructor(deps: MonitorDeps) {
    this.#deps = deps;
  }

  /** Cheap enough for health checks: while there is no problem, variables are rescanned only when the keys change. */
  status(): KeyringStatus {
    const { view, wrapping } = this.#deps;
    const variables = this.#last?.status.Problem ? view.indexes.changedAt("variables") : 0;
    const locked = lockedKeys(view, wrapping).map(({ WrappedBy }) => whyNotLost([WrappedBy], this.#deps));
    const inputs = [view.indexes.changedAt("root-keys"), locked.length, ...locked, variables].join();
    if (this.#last?.inputs !== inputs) this.#last = { inputs, status: statusOf(view, this.#deps) };
    return this.#last.status;
  }

  /**
   * Why this server should leave the lease to another, if it should: a leader without the wrapping key cannot maintain
   * the keyring. The reason ends if no server offers the key, so that a region that has lost it gets a leader.
   */
  unfitToLead(): string | undefined {
    const { view, wrapping, peers } = this.#deps;
    const name = view.rootKeys.active?.WrappedBy;
    if (name === undefined || wrapping.held(name) !== undefined) return undefined;
    const mayCome = wrapping.isAwaited(name) || (wrapping.waitedMs(name) < ABSENT_WAIT_MS && peers.absent() !== "");
    return mayCome ? `this server lacks the wrapping key ${name}, which another server may have` : undefined;
  }

  /** Calls `then` once `unfitToLead` gives no reason, at once if possible. Requires `run`, which requests the key. */
  async onceFitToLead(then: () => void, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.unfitToLead() !== undefined) await pause(this.#deps.clock, POLL_MS, signal);
    if (!signal.aborted) then();
  }

  /** Describes the keyring problem that the region would have with `state`, as after a restore; empty if none. */
  async problemOf(state: StateView): Promise<string> {
    await this.#fetchKeys(state);
    return statusOf(state, this.#deps).Problem;
  }

  /** Logs each change of the keyring's status, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { view, clock, logger } = this.#deps;
    let logged = "";
    const log = (): void => {
      const { Problem } = this.status();
      if (signal.aborted || Problem === logged) return;
      logged = Problem;
      if (Problem === "") logger.info({}, "all variables can be read and written again");
      else logger.error({}, Problem);
    };
    while (!signal.aborted) {
      // Not awaited: a shutdown must not wait for a key that no server has.
      void this.#fetchKeys(view).then(log);
      await pause(clock, CHECK_EVERY_MS, signal);
    }
  }

  async #fetchKeys(view: StateView): Promise<void> {
    const { wrapping } = this.#deps;
    await Promise.all(lockedKeys(view, wrapping).map(({ WrappedBy }) => wrapping.find(WrappedBy)));
  }
}

/** Root keys that this server cannot unwrap. */
function lockedKeys(view: StateView, wrapping: WrappingKeys): RootKey[] {
  return [...view.rootKeys.byId.values()].filter(({ WrappedBy }) => wrapping.held(WrappedBy) === undefined);
}

function statusOf(view: StateView, sources: KeySources): KeyringStatus {
  const locked = new Map(lockedKeys(view, sources.wrapping).map(({ KeyID, WrappedBy }) => [KeyID, WrappedBy]));
  const unreadable: UnreadableVariable[] = [];
  for (const { Namespace, Path, Sealed } of view.variables.byKey.values()) {
    if (Sealed === undefined) continue;
    const { KeyID } = Sealed;
    if (locked.has(KeyID) || view.rootKeys.get(KeyID) === undefined) unreadable.push({ Namespace, Path, KeyID });
  }
  const active = view.rootKeys.active?.KeyID ?? "";
  const missing = [...new Set([active, ...unreadable.map(({ KeyID }) => KeyID)].flatMap((id) => locked.get(id) ?? []))];
  const Writable = !locked.has(active);
  const Problem = describeProblem(Writable, unreadable.length, missing, sources);
  return { Writable, Problem, MissingWrappingKeys: missing, UnreadableVariables: unreadable };
}

function describeProblem(
  isWritable: boolean,
  unreadable: number,
  missing: readonly string[],
  sources: KeySources,
): string {
  if (!isWritable)
    return `variables cannot be read or written, and identities cannot be signed: ${explainMissing(missing, true, sources)}`;
  if (unreadable === 0) return "";
  const why = missing.length > 0 ? explainMissing(missing, false, sources) : `a root key was removed; ${REPLACE}`;
  return `${unreadable} ${unreadable === 1 ? "variable" : "variables"} cannot be read: ${why}`;
}

const REPLACE = "overwrite or delete the variables that `steppe operator keyring status` lists";

/**
 * The error text and remedy for missing wrapping keys, which encrypt the root keys. `isActive` means that the active
 * root key is affected.
 */
export function explainMissing(names: readonly string[], isActive: boolean, sources: KeySources): string {
  const hope = whyNotLost(names, sources);
  if (hope !== undefined) return hope;
  const giveUp = isActive ? "create a new keyring with `steppe operator keyring reset`" : REPLACE;
  return (
    `no reachable server has the wrapping key ${names.join(", ")}. Restore its file to <data_dir>/server/keyring, ` +
    `or configure it in a keyring "aead" block. If it is lost, ${giveUp}`
  );
}

/** Says where missing wrapping keys may still come from. Undefined once every server has had time to offer them. */
function whyNotLost(names: readonly string[], { wrapping, peers }: KeySources): string | undefined {
  if (names.some((name) => wrapping.isAwaited(name))) {
    return `this server is waiting for the wrapping key ${names.join(", ")} from the other servers`;
  }
  const absent = peers.absent();
  if (absent === "") return undefined;
  return (
    `no reachable server has the wrapping key ${names.join(", ")}, but ${absent} may have it. ` +
    "Start or replace the missing servers, or restore the key's file to <data_dir>/server/keyring"
  );
}
