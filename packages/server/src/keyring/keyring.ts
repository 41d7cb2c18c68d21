// One server's use of the region's root keys. The active key encrypts variables and signs identities. Older keys still
// decrypt and verify the data that they produced.
import { createPrivateKey, generateKeyPair, type KeyObject, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { type Clock, type Random, SteppeError } from "@steppe/model";
import type { RootKey, Variable } from "@steppe/proto";
import { blanks, type StateView } from "@steppe/state";
import type { Identities } from "./identities.ts";
import { seal, unseal } from "./seal.ts";
import { explainMissing, type KeyringMonitor } from "./status.ts";
import type { WrappingKey, WrappingKeys } from "./wrapping-keys.ts";

/** A root key in plaintext. In the log it is encrypted with a wrapping key, which the servers keep outside the log. */
export interface OpenKey {
  readonly id: string;
  readonly encryption: Uint8Array;
  readonly signing: KeyObject;
}

/** The region's other servers. */
export interface KeyringPeers {
  /** The names of the other servers; undefined until they have had time to announce themselves. */
  names(): { readonly all: readonly string[]; readonly alive: readonly string[] } | undefined;
  /** Names the servers that do not run, for a message; empty if there are none. */
  absent(): string;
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

/** The part of the keyring that the variable API uses to encrypt and decrypt. */
export type VariableCipher = Pick<Keyring, "sealed" | "opened">;

/** The cipher of a server without a keyring: variables stay in plaintext. */
export const IN_CLEAR: VariableCipher = {
  sealed: async (variable) => variable,
  opened: async (variable) => variable,
};

/** A server's keyring components. */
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

  /** The active root key; waits for a new region's first key. */
  async active(signal?: AbortSignal): Promise<OpenKey> {
    const { rootKeys } = this.#deps.view;
    await this.#waitFor("the region's keyring is not initialized yet", () => rootKeys.active !== undefined, signal);
    return await this.open(rootKeys.active?.KeyID ?? "");
  }

  /** Unwraps a root key. Rejects with `refused` if the key was removed, or no reachable server has its wrapping key. */
  async open(id: string): Promise<OpenKey> {
    const key = this.#deps.view.rootKeys.get(id);
    if (key === undefined) throw new SteppeError("refused", `the root key ${id} was removed`);
    const opened = this.#open.get(id) ?? unwrap(key, await this.wrappingKeyOf(key));
    this.#open.set(id, opened);
    return opened;
  }

  /**
   * Finds the wrapping key, with which the root key is encrypted in the log. Rejects with `refused`, explaining the
   * remedy, if no reachable server has it.
   */
  async wrappingKeyOf({ WrappedBy, State }: RootKey): Promise<WrappingKey> {
    const found = await this.#deps.wrapping.find(WrappedBy);
    if (found === undefined)
      throw new SteppeError("refused", explainMissing([WrappedBy], State === "active", this.#deps));
    return found;
  }

  /**
   * Returns a replacement for the root key's lost wrapping key, once all live servers have the replacement. Rejects if
   * the wrapping key is not lost.
   */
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

  /** Encrypts text that a third party will return, and must not read or alter. Rejects if there is no root key. */
  async sealText(text: string, about: string): Promise<string> {
    const key = await this.active();
    return `${key.id}.${Buffer.from(seal(key.encryption, Buffer.from(text), about)).toString("base64url")}`;
  }

  /** Decrypts the output of `sealText`. Rejects with `invalid` if the text fails authentication. */
  async openText(sealed: string, about: string): Promise<string> {
    const [id = "", data = ""] = sealed.split(".");
    const { encryption } = await this.open(id);
    try {
      return Buffer.from(unseal(encryption, Buffer.from(data, "base64url"), about)).toString();
    } catch (cause) {
      throw new SteppeError("invalid", `the ${about} state was not issued by this region`, { cause });
    }
  }

  /** Returns the variable with its items encrypted, as it is stored in the log. */
  async sealed(variable: Variable, signal?: AbortSignal): Promise<Variable> {
    const count = Object.keys(variable.Items).length;
    if (count === 0) return variable;
    const key = await this.active(signal);
    const Data = seal(key.encryption, Buffer.from(JSON.stringify(variable.Items)), placeOf(variable));
    return { ...variable, Items: blanks(count), Sealed: { KeyID: key.id, Data } };
  }

  /** Returns the variable with its items decrypted. */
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

/** Generates a root key, without writing it to the log. With a `PublishTime` of 0 the key is active immediately. */
export async function newRootKey(by: WrappingKey, clock: Clock, random: Random, PublishTime = 0): Promise<RootKey> {
  // An RSA key, because RS256 is the algorithm that OpenID Connect consumers generally accept.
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

/** Returns the same root key, encrypted with the wrapping key `to` instead of `from`. */
export function rewrapped(key: RootKey, from: WrappingKey, to: WrappingKey): RootKey {
  return { ...key, Wrapped: seal(to.key, unseal(from.key, key.Wrapped, key.KeyID), key.KeyID), WrappedBy: to.name };
}

function unwrap({ KeyID, Wrapped }: RootKey, { key }: WrappingKey): OpenKey {
  const secret = Buffer.from(unseal(key, Wrapped, KeyID));
  const signing = createPrivateKey({ key: secret.subarray(ENCRYPTION_BYTES), format: "der", type: "pkcs8" });
  return { id: KeyID, encryption: secret.subarray(0, ENCRYPTION_BYTES), signing };
}
