// Queries for Vault secrets. Vault has no blocking queries, so each secret is renewed or refetched based on its TTL.

import { hash, X509Certificate } from "node:crypto";
import type { Clock } from "@steppe/model";
import { ApiError } from "../json-api.ts";
import { type Query, Refusal } from "../query.ts";
import { regionNs } from "../region-time.ts";
import type { VaultAccess, VaultSecret } from "./vault-api.ts";

/** The refetch interval for a secret without a TTL, and the longest interval for a read without side effects. */
const READ_AGAIN_MS = 300_000;
/** The fraction of its TTL after which a non-renewable secret is replaced. */
const USED_FOR = 0.9;
/** The shortest wait between fetches, so that an expired TTL causes no busy loop. */
const PAUSE_MS_MIN = 1000;
/** Long waits are split, because timers overflow after 24 days and the machine may be suspended. */
const TIMER_MS_MAX = 3_600_000;

type Body = Readonly<Record<string, string>>;

/** All fields are PEM-encoded. */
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

  /** `written` is the path as written in the job. It may have a query string, such as `?version=1`. */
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
    return this.#blockingQuery(`vault.list(${trimmed(written)})`, get, () => this.#nowMs + READ_AGAIN_MS);
  }

  /** Reuses the certificate in the template's file until it is due for renewal, so an agent restart issues none. */
  certificate(written: string, body: Body, file: string, stored: () => string | undefined): Query<Certificate> {
    const { api, token } = this.#vault;
    const get = async (signal: AbortSignal) => {
      const kept = certificateIn(stored() ?? "");
      if (kept !== undefined && renewalOf(kept) > this.#regionMs) return kept;
      const { data } = (await api.write(trimmed(written), body, token(), signal)) ?? {};
      const issued = certificateIn(
        [data?.certificate, data?.private_key, data?.issuing_ca, data?.ca_chain].flat().join("\n"),
      );
      if (issued === undefined) throw new Refusal(`Vault returned no certificate for ${trimmed(written)}`);
      return issued;
    };
    const dueMs = (it: Certificate) => this.#nowMs + renewalOf(it) - this.#regionMs;
    return this.#blockingQuery(`vault.pki(${trimmed(written)} -> ${digestOf({ ...body, file })})`, get, dueMs);
  }

  get #nowMs(): number {
    return this.#clock.wallNs() / 1e6;
  }

  /** What Vault's own times are compared with. */
  get #regionMs(): number {
    return regionNs(this.#clock) / 1e6;
  }

  /** For a KV v2 engine, inserts `folders[0]` after the mount, unless the path already has one of `folders` there. */
  async #inEngine(path: string, folders: readonly string[], signal: AbortSignal): Promise<string> {
    const versioned = await this.#vault.api.versioned(path, this.#vault.token(), signal);
    if (versioned === undefined || folders.some((it) => versioned.rest.startsWith(`${it}/`))) return path;
    return trimmed(`${versioned.mount}${folders[0]}/${versioned.rest}`);
  }

  #secret(name: string, isRead: boolean, get: Getter<VaultSecret | undefined>): Query<VaultSecret | undefined> {
    const dueMs = (secret: VaultSecret | undefined) => this.#nowMs + keptForMs(secret, isRead, this.#regionMs);
    const query = this.#blockingQuery(name, get, dueMs, (secret, signal) => this.#renew(secret, signal));
    return { ...query, endsWithToken: (secret) => Boolean(secret?.lease_id || secret?.auth) };
  }

  /** Emulates a blocking query: later fetches resolve only with a changed value. A failure keeps the due time. */
  #blockingQuery<T>(name: string, get: Getter<T>, dueMsOf: (value: T) => number, renew?: Renewer<T>): Query<T> {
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

  /** Resolves with undefined if the secret is not renewable, or Vault rejects the renewal. */
  async #renew(secret: VaultSecret | undefined, signal: AbortSignal): ReturnType<Renewer<unknown>> {
    const { api, token } = this.#vault;
    const lease = secret?.auth ?? secret;
    if (secret === undefined || !lease?.renewable) return undefined;
    try {
      const leftMs = secret.auth
        ? (await api.renew(secret.auth.client_token)).leaseMs
        : (await api.renewLease(secret.lease_id, token(), signal)) * 1000;
      // Renewals get shorter near the maximum TTL. One below half the original lease counts as the last.
      return { leftMs, isLast: leftMs < lease.lease_duration * 500 };
    } catch (error) {
      if (isRefused(error)) return undefined;
      throw error;
    }
  }
}

type Getter<T> = (signal: AbortSignal) => Promise<T>;
type Renewer<T> = (value: T, signal: AbortSignal) => Promise<{ leftMs: number; isLast: boolean } | undefined>;

/** How long to use a secret before renewing or refetching it. */
function keptForMs(secret: VaultSecret | undefined, isRead: boolean, nowMs: number): number {
  const { lease_duration: seconds = 0, renewable = false } = secret?.auth ?? secret ?? {};
  if ((secret?.lease_id || secret?.auth) && seconds > 0) return seconds * 1000 * (renewable ? 0.5 : USED_FOR);
  const { certificate, expiration, secret_id_ttl, rotation_period, rotation_schedule, ttl } = secret?.data ?? {};
  if (certificate && Number(expiration) > 0) return (Number(expiration) * 1000 - nowMs) * USED_FOR;
  if (Number(secret_id_ttl) > 0) return Number(secret_id_ttl) * 1000 * USED_FOR;
  // Wait an extra second: a static role's new password exists only after the rotation.
  if ((rotation_period || rotation_schedule) && typeof ttl === "number") return (ttl + 1) * 1000;
  const statedMs = seconds * 1000 * USED_FOR || READ_AGAIN_MS;
  return isRead ? Math.min(statedMs, READ_AGAIN_MS) : statedMs;
}

/** Extracts the PEM blocks of the text. Returns undefined unless they include a leaf (non-CA) certificate. */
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

/** When the certificate is due for renewal, in Unix milliseconds. */
function renewalOf({ Cert }: Certificate): number {
  const { validFromDate, validToDate } = new X509Certificate(Cert);
  const lifeMs = validToDate.getTime() - validFromDate.getTime();
  return validToDate.getTime() - lifeMs * (1 - USED_FOR);
}

function contentOf(value: unknown): string {
  const { data = value, auth } = (value ?? {}) as Partial<VaultSecret>;
  // Ignore a static role's `ttl`, which counts down although the secret has not changed.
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
/** Query names are shown to users, so they contain only a digest of the request body, which may be secret. */
const digestOf = (body: Body): string => hash("sha256", JSON.stringify(body)).slice(0, 8);
