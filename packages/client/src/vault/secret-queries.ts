// What tasks read from Vault. It has no blocking queries, so each secret is read again when its own lifetime says so.
import { hash, X509Certificate } from "node:crypto";
import type { Clock } from "@steppe/model";
import { ApiError } from "../json-api.ts";
import { type Query, Refusal } from "../query.ts";
import type { VaultAccess, VaultSecret } from "./vault-api.ts";

/** Of what has no lifetime, and at the latest of what can be read again without effect. */
const READ_AGAIN_MS = 300_000;
/** What cannot be renewed is used for this part of its life. */
const USED_FOR = 0.9;
/** So that a lifetime that has passed causes no busy loop. */
const PAUSE_MS_MIN = 1000;
/** Timers overflow after 24 days, and a machine may sleep. */
const TIMER_MS_MAX = 3_600_000;

type Body = Readonly<Record<string, string>>;

/** As PEM. */
export interface Certificate {
  readonly Cert: string;
  readonly Key: string;
  readonly CAChain: readonly string[];
}

export class SecretQueries {
  readonly #vault: VaultAccess;
  readonly #clock: Clock;

  constructor(vault: VaultAccess, clock: Clock) {
    this.#vault = vault;
    this.#clock = clock;
  }

  /** `written` may have a query, such as `?version=1`. */
  read(written: string): Query<VaultSecret | undefined> {
    const { api, token } = this.#vault;
    const [given = "", search] = written.split("?");
    const [path, query] = [trimmed(given), Object.fromEntries(new URLSearchParams(search))];
    return this.#secret(`vault.read(${trimmed(written)})`, true, async (signal) => {
      const full = await this.#inEngine(path, ["data", "metadata", "subkeys"], signal);
      const secret = await api.read(full, token(), signal, query).catch(unlessMissing);
      if (secret === undefined) throw new Refusal(`no secret exists at ${path}`);
      return secret;
    });
  }

  write(written: string, body: Body): Query<VaultSecret | undefined> {
    const { api, token } = this.#vault;
    const path = trimmed(written);
    return this.#secret(`vault.write(${path} -> ${digestOf(body)})`, false, async (signal) => {
      const full = await this.#inEngine(path, ["data", "metadata"], signal);
      const isVersioned = full !== path || (await api.versioned(path, token(), signal))?.rest.startsWith("data/");
      return api.write(full, isVersioned ? { data: body } : body, token(), signal);
    });
  }

  list(written: string): Query<readonly string[]> {
    const { api, token } = this.#vault;
    const get = async (signal: AbortSignal) => {
      const full = await this.#inEngine(trimmed(written), ["metadata"], signal);
      return (await api.list(full, token(), signal).catch(unlessMissing))?.toSorted() ?? [];
    };
    return this.#followed(`vault.list(${trimmed(written)})`, get, () => this.#nowMs + READ_AGAIN_MS);
  }

  /** The one in the template's own file is kept while it is valid, so that a restart of the agent issues none. */
  certificate(written: string, body: Body, file: string, stored: () => string | undefined): Query<Certificate> {
    const { api, token } = this.#vault;
    const get = async (signal: AbortSignal) => {
      const kept = certificateIn(stored() ?? "");
      if (kept !== undefined && renewalOf(kept) > this.#nowMs) return kept;
      const { data } = (await api.write(trimmed(written), body, token(), signal)) ?? {};
      const issued = certificateIn(
        [data?.certificate, data?.private_key, data?.issuing_ca, data?.ca_chain].flat().join("\n"),
      );
      if (issued === undefined) throw new Refusal(`Vault returned no certificate for ${trimmed(written)}`);
      return issued;
    };
    return this.#followed(`vault.pki(${trimmed(written)} -> ${digestOf({ ...body, file })})`, get, renewalOf);
  }

  get #nowMs(): number {
    return this.#clock.wallNs() / 1e6;
  }

  /** Where a versioned engine keeps what a path names, unless the path begins with one of its folders. */
  async #inEngine(path: string, folders: readonly string[], signal: AbortSignal): Promise<string> {
    const versioned = await this.#vault.api.versioned(path, this.#vault.token(), signal);
    if (versioned === undefined || folders.some((it) => versioned.rest.startsWith(`${it}/`))) return path;
    return trimmed(`${versioned.mount}${folders[0]}/${versioned.rest}`);
  }

  #secret(name: string, isRead: boolean, get: Getter<VaultSecret | undefined>): Query<VaultSecret | undefined> {
    const dueMs = (secret: VaultSecret | undefined) => this.#nowMs + keptForMs(secret, isRead, this.#nowMs);
    const query = this.#followed(name, get, dueMs, (secret, signal) => this.#renew(secret, signal));
    return { ...query, endsWithToken: (secret) => Boolean(secret?.lease_id || secret?.auth) };
  }

  /** Asked again, it answers only once there is another value. A try that fails leaves the time that it is due. */
  #followed<T>(name: string, get: Getter<T>, dueMsOf: (value: T) => number, renew?: Renewer<T>): Query<T> {
    let last: { readonly value: T; dueMs: number; isRenewed: boolean } | undefined;
    const next = async (index: number, signal: AbortSignal) => {
      for (;;) {
        while (index > 0 && last !== undefined) {
          do await this.#clock.after(Math.min(Math.max(last.dueMs - this.#nowMs, PAUSE_MS_MIN), TIMER_MS_MAX), signal);
          while (this.#nowMs < last.dueMs);
          const renewed = last.isRenewed ? await renew?.(last.value, signal) : undefined;
          if (renewed === undefined) break;
          last.dueMs = this.#nowMs + renewed.leftMs / 2;
          last.isRenewed = !renewed.isLast;
        }
        const value = await get(signal);
        const isNew = index === 0 || contentOf(value) !== contentOf(last?.value);
        last = { value, dueMs: dueMsOf(value), isRenewed: true };
        if (isNew) return { value, index: index + 1 };
      }
    };
    return { name, fetch: (index, signal) => next(index, signal).catch(asRefusal) };
  }

  /** Undefined: it cannot be renewed, or not any more. */
  async #renew(secret: VaultSecret | undefined, signal: AbortSignal): ReturnType<Renewer<unknown>> {
    const { api, token } = this.#vault;
    const lease = secret?.auth ?? secret;
    if (secret === undefined || !lease?.renewable) return undefined;
    try {
      const leftMs = secret.auth
        ? (await api.renew(secret.auth.client_token)).leaseMs
        : (await api.renewLease(secret.lease_id, token(), signal)) * 1000;
      // Close to its maximum TTL, it gets less and less.
      return { leftMs, isLast: leftMs < lease.lease_duration * 500 };
    } catch (error) {
      if (isRefused(error)) return undefined;
      throw error;
    }
  }
}

type Getter<T> = (signal: AbortSignal) => Promise<T>;
type Renewer<T> = (value: T, signal: AbortSignal) => Promise<{ leftMs: number; isLast: boolean } | undefined>;

/** Until it is renewed, or read again. */
function keptForMs(secret: VaultSecret | undefined, isRead: boolean, nowMs: number): number {
  const { lease_duration: seconds = 0, renewable = false } = secret?.auth ?? secret ?? {};
  if ((secret?.lease_id || secret?.auth) && seconds > 0) return seconds * 1000 * (renewable ? 0.5 : USED_FOR);
  const { certificate, expiration, secret_id_ttl, rotation_period, rotation_schedule, ttl } = secret?.data ?? {};
  if (certificate && Number(expiration) > 0) return (Number(expiration) * 1000 - nowMs) * USED_FOR;
  if (Number(secret_id_ttl) > 0) return Number(secret_id_ttl) * 1000 * USED_FOR;
  // A static role's next password is there only after the rotation.
  if ((rotation_period || rotation_schedule) && typeof ttl === "number") return (ttl + 1) * 1000;
  const statedMs = seconds * 1000 * USED_FOR || READ_AGAIN_MS;
  return isRead ? Math.min(statedMs, READ_AGAIN_MS) : statedMs;
}

/** Undefined unless the text has a certificate that is no authority's. */
function certificateIn(text: string): Certificate | undefined {
  const blocks = [...new Set(text.match(/-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g))].map((it) => `${it}\n`);
  const isAuthority = (pem: string) => new X509Certificate(pem).ca;
  try {
    const certificates = blocks.filter((it) => it.startsWith("-----BEGIN CERTIFICATE"));
    const Cert = certificates.find((it) => !isAuthority(it));
    const Key = blocks.find((it) => it.includes("PRIVATE KEY-----")) ?? "";
    return Cert === undefined ? undefined : { Cert, Key, CAChain: certificates.filter(isAuthority) };
  } catch {
    return undefined;
  }
}

/** Unix milliseconds. */
function renewalOf({ Cert }: Certificate): number {
  const { validFromDate, validToDate } = new X509Certificate(Cert);
  const lifeMs = validToDate.getTime() - validFromDate.getTime();
  return validToDate.getTime() - lifeMs * (1 - USED_FOR);
}

function contentOf(value: unknown): string {
  const { data = value, auth } = (value ?? {}) as Partial<VaultSecret>;
  // A static role counts its `ttl` down.
  const isRotated = typeof data === "object" && data !== null && "last_vault_rotation" in data;
  return JSON.stringify([isRotated ? { ...data, ttl: 0 } : data, auth]);
}

function isRefused(error: unknown): error is ApiError {
  return error instanceof ApiError && error.status >= 400 && error.status < 500 && error.status !== 429;
}

function asRefusal(error: unknown): never {
  throw isRefused(error) ? new Refusal(error.message, { cause: error }) : error;
}

function unlessMissing(error: unknown): undefined {
  if (!(error instanceof ApiError && error.status === 404)) throw error;
}

const trimmed = (path: string): string => path.trim().replace(/^\/+|\/+$/g, "");
/** What is written may be secret itself, and names are shown. */
const digestOf = (body: Body): string => hash("sha256", JSON.stringify(body)).slice(0, 8);
