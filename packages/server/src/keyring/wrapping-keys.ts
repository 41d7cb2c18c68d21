// The keys that root keys are encrypted by. They are in no log and no snapshot: each server has them in its data
// folder, or in its configuration.
//
// 1. Each server says over the region's bus which ones it has, and asks for those that it lacks, until one answers. So
//    the end of a server, and of its disk, takes no key with it.
// 2. What travels is encrypted for the one that asks, so that reading NATS's traffic is not enough.
// 3. A key is named by its hash, so a wrong answer is told from the right one.
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
} from "node:crypto";
import type { RegionBus } from "@steppe/log";
import { type Clock, type Logger, pause, SteppeError } from "@steppe/model";
import { WrappingKeyLetter } from "@steppe/proto";
import type { ConfiguredKey } from "../config/index.ts";
import type { KeyFolder } from "./key-folder.ts";
import { seal, unseal } from "./seal.ts";

export interface WrappingKey {
  readonly name: string;
  readonly key: Uint8Array;
}

export interface WrappingKeyParts {
  /** Name of this server. */
  readonly self: string;
  readonly folder: KeyFolder;
  readonly configured: ConfiguredKey | undefined;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly logger: Logger;
}

const HELD = "keyring.held";
const WANTED = "keyring.wanted";
const GIVEN = "keyring.given";
const TELL_EVERY_MS = 1_000;
/** How long a key is waited for that other servers have. */
const WAIT_MS = 5_000;
const KEY_BYTES = 32;

export class WrappingKeys {
  readonly #parts: WrappingKeyParts;
  readonly #known: Promise<Map<string, Uint8Array>>;
  /** Waiting for one. */
  readonly #wanted = new Map<string, PromiseWithResolvers<WrappingKey>>();
  /** Other servers, by the key that they have. */
  readonly #holders = new Map<string, Set<string>>();
  /** Of this process, for what it is given. */
  readonly #own = generateKeyPairSync("x25519");
  readonly #to = this.#own.publicKey.export({ format: "der", type: "spki" });

  constructor(parts: WrappingKeyParts) {
    this.#parts = parts;
    const { configured } = parts;
    this.#known = parts.folder.read().then((kept) => {
      const known = new Map(kept);
      if (configured !== undefined) known.set(nameOf(configured.key), configured.key);
      return known;
    });
  }

  /** The one that new root keys are to be wrapped by. `last`: names the one of the newest so far. */
  async current(last: string | undefined): Promise<WrappingKey> {
    const { configured } = this.#parts;
    const given = configured && { name: nameOf(configured.key), key: configured.key };
    if (given !== undefined && configured?.active === true) return given;
    if (last !== undefined && last !== given?.name) return await this.find(last);
    const known = await this.#known;
    const [kept] = [...known].filter(([name]) => name !== given?.name).map(([name, key]) => ({ name, key }));
    if (kept !== undefined) return kept;
    const made = randomBytes(KEY_BYTES);
    return await this.#keep({ name: nameOf(made), key: made });
  }

  async #keep(key: WrappingKey): Promise<WrappingKey> {
    await this.#parts.folder.keep(key.name, key.key);
    (await this.#known).set(key.name, key.key);
    this.#send(HELD, { Name: key.name, Holder: this.#parts.self });
    return key;
  }

  /** Rejects with `refused` when no server at hand has it. */
  async find(name: string): Promise<WrappingKey> {
    const key = (await this.#known).get(name);
    if (key !== undefined) return { name, key };
    const found = this.#wanted.get(name) ?? Promise.withResolvers<WrappingKey>();
    this.#wanted.set(name, found);
    this.#send(WANTED, { Name: name, To: this.#to });
    const done = new AbortController();
    const late = this.#parts.clock.after(WAIT_MS, done.signal).catch(() => undefined);
    const given = (await Promise.race([found.promise, late])) ?? undefined;
    done.abort();
    if (given !== undefined) return given;
    const text = `no server at hand has the key ${name}, which the region's keyring is encrypted by`;
    throw new SteppeError("refused", text);
  }

  /** Whether all these servers have it, as far as they were heard. */
  areHolders(servers: readonly string[], name: string): boolean {
    return servers.every((server) => this.#holders.get(name)?.has(server));
  }

  /** Gives others what they lack, and takes what is lacking here, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { self, bus, clock, logger } = this.#parts;
    const on = (subject: string, take: (letter: WrappingKeyLetter) => Promise<void>) => {
      const failed = (err: unknown) => void logger.warn({ err }, "a letter about the keyring was not taken");
      bus.subscribe(subject, (bytes) => void take(WrappingKeyLetter.decode(bytes)).catch(failed), signal);
    };
    on(HELD, (letter) => this.#hear(letter));
    on(WANTED, (letter) => this.#answer(letter));
    on(GIVEN, (letter) => this.#take(letter));
    while (!signal.aborted) {
      for (const Name of (await this.#known).keys()) this.#send(HELD, { Name, Holder: self });
      for (const Name of this.#wanted.keys()) this.#send(WANTED, { Name, To: this.#to });
      await pause(clock, TELL_EVERY_MS, signal);
    }
  }

  #send(subject: string, letter: Partial<WrappingKeyLetter>): void {
    const { bus, logger } = this.#parts;
    try {
      bus.publish(subject, WrappingKeyLetter.encode(WrappingKeyLetter.create(letter)).finish());
    } catch (err) {
      logger.debug({ err }, "cannot tell other servers of the keyring now");
    }
  }

  async #hear({ Name, Holder }: WrappingKeyLetter): Promise<void> {
    const holders = this.#holders.get(Name) ?? new Set();
    this.#holders.set(Name, holders.add(Holder));
    // Should nobody answer, it is asked for again.
    if (!this.#wanted.has(Name)) await this.find(Name).catch(() => undefined);
  }

  async #answer({ Name, To }: WrappingKeyLetter): Promise<void> {
    const key = (await this.#known).get(Name);
    if (key === undefined) return;
    const own = generateKeyPairSync("x25519");
    const From = own.publicKey.export({ format: "der", type: "spki" });
    const shared = sharedKey(own.privateKey.export({ format: "der", type: "pkcs8" }), To);
    this.#send(GIVEN, { Name, To, From, Key: seal(shared, key, Name) });
  }

  async #take({ Name, To, From, Key }: WrappingKeyLetter): Promise<void> {
    const waiting = this.#wanted.get(Name);
    if (waiting === undefined || !this.#to.equals(To)) return;
    const key = unseal(sharedKey(this.#own.privateKey.export({ format: "der", type: "pkcs8" }), From), Key, Name);
    if (nameOf(key) !== Name) throw new Error(`another key than ${Name} was given`);
    waiting.resolve(await this.#keep({ name: Name, key }));
    this.#wanted.delete(Name);
  }
}

function sharedKey(own: Uint8Array, other: Uint8Array): Uint8Array {
  const privateKey = createPrivateKey({ key: Buffer.from(own), format: "der", type: "pkcs8" });
  const publicKey = createPublicKey({ key: Buffer.from(other), format: "der", type: "spki" });
  return new Uint8Array(hkdfSync("sha256", diffieHellman({ privateKey, publicKey }), "", "steppe keyring", KEY_BYTES));
}

function nameOf(key: Uint8Array): string {
  return createHash("sha256").update("steppe wrapping key").update(key).digest("hex").slice(0, 16);
}
