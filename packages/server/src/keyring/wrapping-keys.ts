// Wrapping keys encrypt the root keys. They are never in the log or a snapshot: each server has them in its data
// directory or its configuration.
//
// 1. Each server announces its keys on the region's bus, and requests missing keys until a server responds. So losing a
//    server and its disk loses no key. The exchange needs no state, so it runs while a server is still starting.
// 2. A key in transit is encrypted for the requester, so eavesdropping on NATS does not reveal it.
// 3. A key's name is its hash, so the requester can verify a response.
// 4. A configured key is never written to disk. A server that receives it from another server keeps it in memory only.
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
} from "node:crypto";
import { createMutex, pause, timer } from "@steppe/concurrency";
import type { RegionBus } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";
import { WrappingKeyLetter } from "@steppe/proto";
import type { ConfiguredKey } from "../settings.ts";
import type { KeyFolder } from "./key-folder.ts";
import { seal, unseal } from "./seal.ts";

export interface WrappingKey {
  readonly name: string;
  readonly key: Uint8Array;
}

/**
 * Where a server holds a key, as announced in `WrappingKeyLetter.Source`. A key from another server's configuration is
 * held only in memory.
 */
const ON_DISK = "";
const IN_CONFIG = "config";
const IN_MEMORY = "memory";

interface HeldKey extends WrappingKey {
  readonly source: string;
}

interface Request {
  readonly sinceMs: number;
  /** Resolves when the key arrives or the wait times out. */
  readonly answered: PromiseWithResolvers<void>;
  hasTimedOut: boolean;
}

export interface WrappingKeyDeps {
  /** Name of this server. */
  readonly self: string;
  readonly folder: KeyFolder;
  readonly configured: readonly ConfiguredKey[];
  /** True if the region cannot have other servers to request keys from. */
  readonly isAlone: boolean;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly logger: Logger;
}

const HELD = "keyring.held";
const WANTED = "keyring.wanted";
const GIVEN = "keyring.given";
const ANNOUNCE_EVERY_MS = 1_000;
/** How long to wait for another server to send a requested key. */
const WAIT_MS = 5_000;
const KEY_BYTES = 32;

export class WrappingKeys {
  readonly #deps: WrappingKeyDeps;
  readonly #known = new Map<string, HeldKey>();
  /** Requested keys, by name. */
  readonly #wanted = new Map<string, Request>();
  /** When another server last announced each key, by name. */
  readonly #announcedMs = new Map<string, number>();
  /**
   * Maps a key's name to the servers that announced it, and each server to where it holds the key, such as `ON_DISK`.
   */
  readonly #holders = new Map<string, Map<string, string>>();
  /** Key files that were reported as damaged. */
  readonly #damaged = new Set<string>();
  /** This process's key pair. Other servers use its public key to encrypt the wrapping keys that they send here. */
  readonly #own = generateKeyPairSync("x25519");
  readonly #to = this.#own.publicKey.export({ format: "der", type: "spki" });

  constructor(deps: WrappingKeyDeps) {
    this.#deps = deps;
    for (const { key } of deps.configured) this.#known.set(nameOf(key), { name: nameOf(key), key, source: IN_CONFIG });
  }

  /** Reads the key files. Must be called before any other method, and is repeated while a key is missing. */
  async load(): Promise<void> {
    const { folder, logger } = this.#deps;
    for (const [file, key] of await folder.read()) {
      const name = nameOf(key);
      if (name !== file) {
        const text = "a file in server/keyring is ignored: it is damaged, renamed or written by a newer version";
        if (!this.#damaged.has(file)) logger.error({ file: `${file}.key` }, text);
        this.#damaged.add(file);
      } else if (this.#known.get(name)?.source === IN_CONFIG) {
        await folder.remove(name);
        logger.info({ key: name }, "removed the copy of a configured wrapping key from server/keyring");
      } else this.#add({ name, key, source: ON_DISK });
    }
  }

  /** Returns the key if this server already has it. Unlike `find`, sends no request. */
  held(name: string): WrappingKey | undefined {
    return this.#known.get(name);
  }

  /** The key that should wrap the root keys, generated if there is none. `last` is the name of the key in use. */
  async preferred(last = ""): Promise<WrappingKey> {
    const configured = this.#deps.configured.findLast(({ active }) => active);
    if (configured !== undefined) return { name: nameOf(configured.key), key: configured.key };
    const inUse = this.#known.get(last);
    if (inUse !== undefined && inUse.source !== IN_CONFIG && this.isStored(last)) return inUse;
    const kept = [...this.#known.values()].find(({ source }) => source === ON_DISK);
    if (kept !== undefined) return kept;
    const made = randomBytes(KEY_BYTES);
    return await this.#keep({ name: nameOf(made), key: made, source: ON_DISK });
  }

  async #keep(key: HeldKey): Promise<WrappingKey> {
    if (key.source === ON_DISK) await this.#deps.folder.keep(key.name, key.key);
    this.#add(key);
    this.#announce(key);
    return key;
  }

  #add(key: HeldKey): void {
    this.#known.set(key.name, key);
    this.#wanted.get(key.name)?.answered.resolve();
    this.#wanted.delete(key.name);
  }

  /**
   * Returns the key, requesting it from the other servers if necessary; undefined if no server has it. Once the first
   * request has timed out, later calls do not wait.
   */
  async find(name: string): Promise<WrappingKey | undefined> {
    if (!this.#known.has(name) && !this.#wanted.has(name)) await this.#request(name);
    await this.#wanted.get(name)?.answered.promise;
    return this.#known.get(name);
  }

  async #request(name: string): Promise<void> {
    const { clock, isAlone } = this.#deps;
    const answered = Promise.withResolvers<void>();
    const request: Request = { sinceMs: clock.monotonicMs(), answered, hasTimedOut: false };
    this.#wanted.set(name, request);
    this.#send(WANTED, { Name: name, To: this.#to });
    await this.#reload();
    const cancel = timer(clock, isAlone ? 0 : WAIT_MS, () => {
      request.hasTimedOut = true;
      answered.resolve();
    });
    await answered.promise;
    cancel();
  }

  /** Whether a missing key may be on its way: the other servers have not had time to respond, or one announces it. */
  isAwaited(name: string): boolean {
    const { clock, isAlone } = this.#deps;
    if (isAlone) return false;
    const isAnnounced = clock.monotonicMs() - (this.#announcedMs.get(name) ?? Number.NEGATIVE_INFINITY) < WAIT_MS;
    return isAnnounced || this.#wanted.get(name)?.hasTimedOut !== true;
  }

  /** The time since a missing key was first requested. */
  waitedMs(name: string): number {
    const nowMs = this.#deps.clock.monotonicMs();
    return nowMs - (this.#wanted.get(name)?.sinceMs ?? nowMs);
  }

  /** Rereads the key files, in case an operator has restored a missing file. */
  async #reload(): Promise<void> {
    await this.load().catch((err: unknown) => this.#deps.logger.warn({ err }, "cannot read the key files"));
  }

  /** Whether all of `servers` have announced that they hold the named key. */
  areHolders(servers: readonly string[], name: string): boolean {
    return servers.every((server) => this.#holders.get(name)?.has(server));
  }

  /** Whether the server would still have the named key after a restart. */
  isStoredBy(server: string, name: string): boolean {
    const source = server === this.#deps.self ? this.#known.get(name)?.source : this.#holders.get(name)?.get(server);
    return source !== undefined && source !== IN_MEMORY;
  }

  /** Whether any server would still have the named key after a restart. */
  isStored(name: string): boolean {
    return [this.#deps.self, ...(this.#holders.get(name)?.keys() ?? [])].some((it) => this.isStoredBy(it, name));
  }

  /** Exchanges missing keys with the other servers, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { bus, clock, logger } = this.#deps;
    const on = (subject: string, take: (letter: WrappingKeyLetter) => Promise<void>) => {
      const failed = (err: unknown) =>
        void logger.warn({ err }, "cannot process a keyring message from another server");
      bus.subscribe(subject, (bytes) => void take(WrappingKeyLetter.decode(bytes)).catch(failed), signal);
    };
    on(HELD, (letter) => this.#hear(letter));
    on(WANTED, (letter) => this.#answer(letter));
    // Handle responses one at a time: several servers respond, and each response would write the same file.
    const inOrder = createMutex();
    on(GIVEN, (letter) => inOrder(() => this.#take(letter)));
    while (!signal.aborted) {
      if (this.#wanted.size > 0) await this.#reload();
      for (const key of this.#known.values()) this.#announce(key);
      for (const Name of this.#wanted.keys()) this.#send(WANTED, { Name, To: this.#to });
      await pause(clock, ANNOUNCE_EVERY_MS, signal);
    }
  }

  #announce({ name, source }: HeldKey): void {
    this.#send(HELD, { Name: name, Holder: this.#deps.self, Source: source });
  }

  #send(subject: string, letter: Partial<WrappingKeyLetter>): void {
    const { bus, logger } = this.#deps;
    try {
      bus.publish(subject, WrappingKeyLetter.encode(WrappingKeyLetter.create(letter)).finish());
    } catch (err) {
      logger.debug({ err }, "cannot tell other servers of the keyring now");
    }
  }

  async #hear({ Name, Holder, Source }: WrappingKeyLetter): Promise<void> {
    const holders = this.#holders.get(Name) ?? new Map<string, string>();
    this.#holders.set(Name, holders.set(Holder, Source));
    this.#announcedMs.set(Name, this.#deps.clock.monotonicMs());
    await this.find(Name);
  }

  async #answer({ Name, To }: WrappingKeyLetter): Promise<void> {
    const held = this.#known.get(Name);
    if (held === undefined) return;
    const own = generateKeyPairSync("x25519");
    const From = own.publicKey.export({ format: "der", type: "spki" });
    const shared = sharedKey(own.privateKey.export({ format: "der", type: "pkcs8" }), To);
    this.#send(GIVEN, { Name, To, From, Key: seal(shared, held.key, Name), Source: held.source });
  }

  async #take({ Name, To, From, Key, Source }: WrappingKeyLetter): Promise<void> {
    if (!this.#wanted.has(Name) || !this.#to.equals(To)) return;
    const key = unseal(sharedKey(this.#own.privateKey.export({ format: "der", type: "pkcs8" }), From), Key, Name);
    if (nameOf(key) !== Name) throw new Error(`the received key does not match wrapping key ${Name}`);
    await this.#keep({ name: Name, key, source: Source === ON_DISK ? ON_DISK : IN_MEMORY });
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
