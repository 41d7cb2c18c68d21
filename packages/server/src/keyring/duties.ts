// What the leader does for the region's keys: makes the first one, then the next when one is old; has variables encrypted
// by the newest; removes those that nothing needs any more.
import type { Propose } from "@steppe/control";
import { type Clock, isTerminalAllocation, type Logger, pause, type Random } from "@steppe/model";
import { ChangeKeys, type ResealedVariable, type RootKey } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { KeyringConfig } from "../config/index.ts";
import { type Keyring, newRootKey, rewrapped } from "./keyring.ts";
import type { WrappingKeys } from "./wrapping-keys.ts";

export interface KeyringDutyNeeds {
  readonly config: KeyringConfig;
  readonly view: StateView;
  readonly keyring: Keyring;
  readonly wrapping: WrappingKeys;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly propose: Propose;
  /** The region's other servers; undefined while not all are known, or one is of a version that keeps no keys. */
  others(): readonly string[] | undefined;
}

const FIRST_EVERY_MS = 250;
const EVERY_MS = 10_000;
/** Of encrypted variables in one command, which has to fit beside others in an entry of the log. */
const RESEAL_BYTES_MAX = 200_000;

export async function keepKeys(needs: KeyringDutyNeeds, signal: AbortSignal): Promise<void> {
  const { view, clock, logger } = needs;
  while (!signal.aborted) {
    try {
      const others = needs.others();
      if (others !== undefined) for await (const change of changes(needs, others)) await write(needs, change, signal);
    } catch (err) {
      if (signal.aborted) return;
      logger.warn({ err }, "the keyring was not looked after; trying again");
    }
    const everyMs = view.rootKeys.active === undefined ? FIRST_EVERY_MS : EVERY_MS;
    await pause(clock, everyMs, signal);
  }
}

async function write({ propose }: KeyringDutyNeeds, change: Partial<ChangeKeys>, signal: AbortSignal): Promise<void> {
  await propose({ $case: "Barrier", value: { Keys: ChangeKeys.create(change) } }, { signal });
}

async function* changes(needs: KeyringDutyNeeds, others: readonly string[]): AsyncGenerator<Partial<ChangeKeys>> {
  const { view, wrapping, clock, random } = needs;
  const { active } = view.rootKeys;
  const current = await wrapping.current(active?.WrappedBy);
  // Did only this server have it, all variables would be lost with this server.
  if (current.name !== active?.WrappedBy && !wrapping.areHolders(others, current.name)) return;
  if (active === undefined) yield { Put: [await newRootKey(current, clock, random)] };
  else {
    const Put = rotation(needs, active, clock.wallNs());
    if (Put === "new") yield { Put: [await newRootKey(current, clock, random, publishTimeOf(needs, active))] };
    else if (Put !== undefined) yield { Put: [Put] };
  }
  for (const key of [...view.rootKeys.byId.values()].filter((it) => it.WrappedBy !== current.name)) {
    yield { Put: [rewrapped(key, await wrapping.find(key.WrappedBy), current)] };
  }
  yield* resealing(needs);
  const isLeft = [...view.rootKeys.byId.values()].filter(({ State }) => State === "rekeying");
  if (isLeft.length > 0) yield { Put: isLeft.map((key) => ({ ...key, State: "inactive" })) };
  const Remove = [...view.rootKeys.byId.values()].filter((key) => isUnused(needs, key)).map(({ KeyID }) => KeyID);
  if (Remove.length > 0) yield { Remove };
}

/** The next key is shown for half of the active one's life before it is used: who checks identities keeps lists of keys. */
function rotation({ config, view }: KeyringDutyNeeds, active: RootKey, now: number): RootKey | "new" | undefined {
  const next = [...view.rootKeys.byId.values()].find(({ State }) => State === "prepublished");
  if (next !== undefined) return next.PublishTime <= now ? { ...next, State: "active", PublishTime: 0 } : undefined;
  return now - active.CreateTime > (config.rotationMs * 1e6) / 2 ? "new" : undefined;
}

function publishTimeOf({ config }: KeyringDutyNeeds, active: RootKey): number {
  return active.CreateTime + config.rotationMs * 1e6;
}

/** Variables of times before there were keys, and those whose key is to be left. */
async function* resealing({ view, keyring }: KeyringDutyNeeds): AsyncGenerator<Partial<ChangeKeys>> {
  const isLeft = (id: string) => view.rootKeys.get(id)?.State === "rekeying";
  let Reseal: ResealedVariable[] = [];
  let bytes = 0;
  for (const variable of [...view.variables.byKey.values()]) {
    const { Namespace, Path, ModifyIndex, Sealed: before, Items } = variable;
    if (before === undefined ? Object.keys(Items).length === 0 : !isLeft(before.KeyID)) continue;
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

/** No variable is encrypted by it, and every allocation that may have an identity of its is gone. */
function isUnused(
  { config, view, clock }: KeyringDutyNeeds,
  { KeyID, State, CreateTime, ModifyIndex }: RootKey,
): boolean {
  if (State !== "inactive" || CreateTime > clock.wallNs() - config.gcMs * 1e6 || isInUse(view, KeyID)) return false;
  return [...view.allocations.byId.values()].every((it) => it.CreateIndex > ModifyIndex || isTerminalAllocation(it));
}

/** Whether variables are encrypted by it. */
export function isInUse(view: StateView, keyId: string): boolean {
  return [...view.variables.byKey.values()].some(({ Sealed }) => Sealed?.KeyID === keyId);
}
