// The leader's maintenance of the region's root keys: creates the first key, rotates an old key, re-encrypts variables
// with the active key, and deletes unused keys.

import { pause } from "@steppe/concurrency";
import { ageOf, type Clock, isTerminalAllocation, type Logger, type Random } from "@steppe/model";
import { ChangeKeys, type ResealedVariable, type RootKey } from "@steppe/proto";
import {
  type Keyring,
  type KeyringConfig,
  type KeyringPeers,
  newRootKey,
  type Propose,
  rewrapped,
  type WrappingKey,
  type WrappingKeys,
} from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface KeyringDutyDeps {
  readonly config: KeyringConfig;
  readonly view: StateView;
  readonly keyring: Keyring;
  readonly wrapping: WrappingKeys;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly propose: Propose;
  readonly peers: KeyringPeers;
}

const FIRST_EVERY_MS = 250;
const EVERY_MS = 1_000;
/**
 * The sweep that re-encrypts variables and deletes unused keys scans all variables and allocations. So it runs only
 * after the root keys change, and otherwise this often.
 */
const SWEEP_EVERY_MS = 10_000;
/** Limits the ciphertext in one re-encryption command, which must fit into a log entry along with other commands. */
const RESEAL_BYTES_MAX = 200_000;

export async function keepKeys(deps: KeyringDutyDeps, signal: AbortSignal): Promise<void> {
  const { view, clock, logger } = deps;
  let swept = { index: -1, ms: 0 };
  while (!signal.aborted) {
    try {
      const current = await chooseWrappingKey(deps);
      if (current !== undefined) {
        for await (const change of renewals(deps, current)) await write(deps, change, signal);
        const now = { index: view.indexes.changedAt("root-keys"), ms: clock.monotonicMs() };
        if (now.index !== swept.index || now.ms - swept.ms >= SWEEP_EVERY_MS) {
          swept = now;
          for await (const change of sweep(deps)) await write(deps, change, signal);
        }
      }
    } catch (err) {
      if (signal.aborted) return;
      logger.warn({ err }, "keyring maintenance failed; trying again");
    }
    const everyMs = view.rootKeys.active === undefined ? FIRST_EVERY_MS : EVERY_MS;
    await pause(clock, everyMs, signal);
  }
}

async function write({ propose }: KeyringDutyDeps, change: Partial<ChangeKeys>, signal: AbortSignal): Promise<void> {
  await propose({ $case: "Barrier", value: { Keys: ChangeKeys.create(change) } }, { signal });
}

/**
 * Chooses the wrapping key, which encrypts the root keys: the preferred key (from the configuration, or else generated)
 * once the other servers have it, and until then the key in use. If only one server had the key, losing that server
 * would lose all variables. Returns undefined if neither key is available, or if the key in use is lost, because only
 * an operator may abandon a lost key.
 */
async function chooseWrappingKey({ view, wrapping, peers }: KeyringDutyDeps): Promise<WrappingKey | undefined> {
  const others = peers.names();
  const { active } = view.rootKeys;
  const inUse = active && wrapping.held(active.WrappedBy);
  if (others === undefined || (active !== undefined && inUse === undefined)) return undefined;
  const next = await wrapping.preferred(inUse?.name);
  // Normally every other server must have stored the preferred key. But if no key is in use, or no server would have
  // the key in use after a restart, waiting for dead or unconfigured servers is the greater risk. It is then enough
  // that the live servers hold the preferred key.
  const isShared =
    inUse !== undefined && wrapping.isStored(inUse.name)
      ? others.all.every((server) => wrapping.isStoredBy(server, next.name))
      : wrapping.areHolders(others.alive, next.name);
  return isShared ? next : inUse;
}

/** Yields the changes that create or rotate root keys, and rewrap existing keys with the `current` wrapping key. */
async function* renewals(deps: KeyringDutyDeps, current: WrappingKey): AsyncGenerator<Partial<ChangeKeys>> {
  const { view, wrapping, clock, random, logger } = deps;
  const { active } = view.rootKeys;
  if (active === undefined) yield { Put: [await newRootKey(current, clock, random)] };
  else {
    const next = rotation(deps, active, clock.wallNs());
    if (next === "new") yield { Put: [await newRootKey(current, clock, random, publishTimeOf(deps, active))] };
    else if (next !== undefined) yield isUsable(deps, next) ? { Put: [next] } : { Remove: [next.KeyID] };
  }
  let count = 0;
  for (const key of view.rootKeys.byId.values()) {
    const from = wrapping.held(key.WrappedBy);
    if (from === undefined || from.name === current.name) continue;
    yield { Put: [rewrapped(key, from, current)] };
    count += 1;
  }
  if (count > 0) logger.info({ count, key: current.name }, "root keys were rewrapped");
}

function isUsable({ wrapping }: KeyringDutyDeps, { WrappedBy }: RootKey): boolean {
  return wrapping.held(WrappedBy) !== undefined;
}

/** Yields the changes that re-encrypt the variables of retiring keys, and that delete unused keys. */
async function* sweep(deps: KeyringDutyDeps): AsyncGenerator<Partial<ChangeKeys>> {
  const { view } = deps;
  const rekeying = () => [...view.rootKeys.byId.values()].filter(({ State }) => State === "rekeying");
  yield* resealing(deps, new Set(rekeying().flatMap((key) => (isUsable(deps, key) ? key.KeyID : []))));
  const isLeft = rekeying().filter((key) => !encryptsVariables(view, key));
  if (isLeft.length > 0) yield { Put: isLeft.map((key) => ({ ...key, State: "inactive" })) };
  const Remove = [...view.rootKeys.byId.values()].filter((key) => isGarbage(deps, key)).map(({ KeyID }) => KeyID);
  if (Remove.length > 0) yield { Remove };
}

/**
 * The next rotation step: "new" to create the next key, or the key to activate. A key is published half a rotation
 * period before its first use, because services that verify identities cache the list of public keys.
 */
function rotation({ config, view }: KeyringDutyDeps, active: RootKey, now: number): RootKey | "new" | undefined {
  const next = [...view.rootKeys.byId.values()].find(({ State }) => State === "prepublished");
  if (next !== undefined) return next.PublishTime <= now ? { ...next, State: "active", PublishTime: 0 } : undefined;
  return ageOf(active.CreateTime, now) > (config.rotationMs * 1e6) / 2 ? "new" : undefined;
}

function publishTimeOf({ config }: KeyringDutyDeps, active: RootKey): number {
  return active.CreateTime + config.rotationMs * 1e6;
}

/** Encrypts with the active key all variables that are still stored unencrypted, or that use a `retired` key. */
async function* resealing(
  { view, keyring }: KeyringDutyDeps,
  retired: ReadonlySet<string>,
): AsyncGenerator<Partial<ChangeKeys>> {
  let Reseal: ResealedVariable[] = [];
  let bytes = 0;
  for (const variable of [...view.variables.byKey.values()]) {
    const { Namespace, Path, ModifyIndex, Sealed: before, Items } = variable;
    if (before === undefined ? Object.keys(Items).length === 0 : !retired.has(before.KeyID)) continue;
    const { Sealed } = await keyring.sealed(await keyring.opened(variable));
    Reseal.push({ Namespace, Path, ModifyIndex, Sealed });
    bytes += Sealed?.Data.length ?? 0;
    if (bytes < RESEAL_BYTES_MAX) continue;
    yield { Reseal };
    Reseal = [];
    bytes = 0;
  }
  if (Reseal.length > 0) yield { Reseal };
}

function isGarbage({ config, view, clock }: KeyringDutyDeps, key: RootKey): boolean {
  return key.State === "inactive" && key.CreateTime <= clock.wallNs() - config.gcMs * 1e6 && !isInUse(view, key);
}

/** Whether the key encrypts a variable, or may have signed the identity of a live allocation. */
export function isInUse(view: StateView, key: RootKey): boolean {
  if (key.State === "prepublished") return false;
  if (encryptsVariables(view, key)) return true;
  return [...view.allocations.byId.values()].some(
    (it) => it.CreateIndex <= key.ModifyIndex && !isTerminalAllocation(it),
  );
}

export function encryptsVariables(view: StateView, { KeyID }: RootKey): boolean {
  return [...view.variables.byKey.values()].some(({ Sealed }) => Sealed?.KeyID === KeyID);
}
