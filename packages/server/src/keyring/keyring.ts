// The region's keys as one server uses them: variables are encrypted by the active one, identities signed. Others keep
// opening and checking what was made by them.
import { createPrivateKey, generateKeyPair, type KeyObject, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { type Clock, type Random, SteppeError } from "@steppe/model";
import type { RootKey, Variable } from "@steppe/proto";
import { blanks, type StateView } from "@steppe/state";
import type { Identities } from "./identities.ts";
import { seal, unseal } from "./seal.ts";
import { explainMissing, type KeyringMonitor } from "./status.ts";
import type { WrappingKey, WrappingKeys } from "./wrapping-keys.ts";

/** A root key, unwrapped. */
export interface OpenKey {
  readonly id: string;
  readonly encryption: Uint8Array;
  readonly signing: KeyObject;
}

/** The region's other servers. */
export interface KeyringPeers {
  /** False while one of them is of a version without a keyring. */
  supportKeys(): boolean;
  /** Undefined until they have had time to be heard. */
  names(): { readonly all: readonly string[]; readonly alive: readonly string[] } | undefined;
}

export interface KeyringDeps {
  readonly view: StateView;
  readonly wrapping: WrappingKeys;
  readonly peers: KeyringPeers;
  readonly clock: Clock;
}

const ENCRYPTION_BYTES = 32;
/** How long a request waits for keys to be made and shared: in a new region that takes about 4 s. */
const WAIT_MS = 15_000;
const POLL_MS = 25;

/** How the services of variables use it. */
export type VariableCipher = Pick<Keyring, "sealed" | "opened">;

/** Without keys, variables are kept as they are. */
export const IN_CLEAR: VariableCipher = {
  sealed: async (variable) => variable,
  opened: async (variable) => variable,
};

/** What a server has of the keyring. */
export interface RegionKeys {
  readonly identities: Identities;
  readonly keyring: Keyring;
  readonly wrapping: WrappingKeys;
  readonly peers: KeyringPeers;
  readonly monitor: KeyringMonitor;
}

export class Keyring {
  readonly #deps: KeyringDeps;
  readonly #open = new Map<string, OpenKey>();

  constructor(deps: KeyringDeps) {
    this.#deps = deps;
  }

  /** Waits for a new region's first key. Undefined while an old server prevents there being one. */
  async active(signal?: AbortSignal): Promise<OpenKey | undefined> {
    const { view, peers } = this.#deps;
    const isDecided = (): boolean => view.rootKeys.active !== undefined || !peers.supportKeys();
    await this.#waitFor("the region's keyring is not initialized yet", isDecided, signal);
    const { active } = view.rootKeys;
    return active && (await this.open(active.KeyID));
  }

  /** Rejects with `refused` when the key is gone, or no server at hand can unwrap it. */
  async open(id: string): Promise<OpenKey> {
    const key = this.#deps.view.rootKeys.get(id);
    if (key === undefined) throw new SteppeError("refused", `the root key ${id} was removed`);
    const opened = this.#open.get(id) ?? unwrap(key, await this.wrappingKeyOf(key));
    this.#open.set(id, opened);
    return opened;
  }

  /** Rejects with `refused`, and the remedy, when no server at hand has it. */
  async wrappingKeyOf({ WrappedBy, State }: RootKey): Promise<WrappingKey> {
    const found = await this.#deps.wrapping.find(WrappedBy);
    if (found === undefined) throw new SteppeError("refused", explainMissing([WrappedBy], State === "active"));
    return found;
  }

  /** A wrapping key that all live servers have, to replace the lost one of this key. Rejects when that is not lost. */
  async replacementFor({ WrappedBy }: RootKey): Promise<WrappingKey> {
    const { wrapping, peers } = this.#deps;
    if ((await wrapping.find(WrappedBy)) !== undefined) {
      throw new SteppeError(
        "refused",
        "the keyring needs no reset: its active key is usable. To replace that key, rotate it",
      );
    }
    const next = await wrapping.preferred();
    await this.#waitFor("not all live servers have the new wrapping key yet", () => {
      const names = peers.names();
      return names !== undefined && wrapping.areHolders(names.alive, next.name);
    });
    return next;
  }

  async #waitFor(failure: string, isDone: () => boolean, signal?: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const endMs = clock.monotonicMs() + WAIT_MS;
    while (!isDone()) {
      if (clock.monotonicMs() > endMs) throw new SteppeError("no-quorum", `${failure}; try again`);
      await clock.after(POLL_MS, signal);
    }
  }

  /** Text that comes back from elsewhere, and that nobody there can read or change. Rejects with `refused` without keys. */
  async sealText(text: string, about: string): Promise<string> {
    const key = await this.active();
    if (key === undefined) throw new SteppeError("refused", "the region's keyring is not initialized yet");
    return `${key.id}.${Buffer.from(seal(key.encryption, Buffer.from(text), about)).toString("base64url")}`;
  }

  /** Rejects with `invalid` for what `sealText` did not make. */
  async openText(sealed: string, about: string): Promise<string> {
    const [id = "", data = ""] = sealed.split(".");
    const { encryption } = await this.open(id);
    try {
      return Buffer.from(unseal(encryption, Buffer.from(data, "base64url"), about)).toString();
    } catch (cause) {
      throw new SteppeError("invalid", `the ${about} state was not issued by this region`, { cause });
    }
  }

  /** A variable as the log keeps it. */
  async sealed(variable: Variable, signal?: AbortSignal): Promise<Variable> {
    const count = Object.keys(variable.Items).length;
    if (count === 0) return variable;
    const key = await this.active(signal);
    if (key === undefined) return variable;
    const Data = seal(key.encryption, Buffer.from(JSON.stringify(variable.Items)), placeOf(variable));
    return { ...variable, Items: blanks(count), Sealed: { KeyID: key.id, Data } };
  }

  /** A variable as its readers see it. */
  async opened(variable: Variable): Promise<Variable> {
    if (variable.Sealed === undefined) return variable;
    const { encryption } = await this.open(variable.Sealed.KeyID);
    const text = Buffer.from(unseal(encryption, variable.Sealed.Data, placeOf(variable))).toString();
    return { ...variable, Items: JSON.parse(text), Sealed: undefined };
  }
}

function placeOf({ Namespace, Path }: Variable): string {
  return `${Namespace}/${Path}`;
}

const generate = promisify(generateKeyPair);

/** A key that is not in the log yet. `PublishTime`: 0 = it is to be active at once. */
export async function newRootKey(by: WrappingKey, clock: Clock, random: Random, PublishTime = 0): Promise<RootKey> {
  // RS256: of all algorithms the one that others take for OpenID Connect.
  const { publicKey, privateKey } = await generate("rsa", { modulusLength: 2048 });
  const KeyID = random.id();
  const secret = Buffer.concat([randomBytes(ENCRYPTION_BYTES), privateKey.export({ format: "der", type: "pkcs8" })]);
  return {
    KeyID,
    Algorithm: "aes256-gcm",
    CreateTime: clock.wallNs(),
    CreateIndex: 0,
    ModifyIndex: 0,
    State: PublishTime === 0 ? "active" : "prepublished",
    PublishTime,
    PublicKey: publicKey.export({ format: "der", type: "spki" }),
    Wrapped: seal(by.key, secret, KeyID),
    WrappedBy: by.name,
  };
}

/** The same key, encrypted by another one. */
export function rewrapped(key: RootKey, from: WrappingKey, to: WrappingKey): RootKey {
  return { ...key, Wrapped: seal(to.key, unseal(from.key, key.Wrapped, key.KeyID), key.KeyID), WrappedBy: to.name };
}

function unwrap({ KeyID, Wrapped }: RootKey, { key }: WrappingKey): OpenKey {
  const secret = Buffer.from(unseal(key, Wrapped, KeyID));
  const signing = createPrivateKey({ key: secret.subarray(ENCRYPTION_BYTES), format: "der", type: "pkcs8" });
  return { id: KeyID, encryption: secret.subarray(0, ENCRYPTION_BYTES), signing };
}
