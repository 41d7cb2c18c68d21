// `secret` and `secrets` of templates. Vault has no blocking queries, so a secret is read again when its lease wants it.
import { createHash } from "node:crypto";
import type { Clock } from "@steppe/model";
import type { Functions } from "@steppe/template";
import { ApiError } from "../json-api.ts";
import type { Query } from "../query.ts";
import type { VaultAccess, VaultSecret, VersionedPath } from "../vault/vault-api.ts";
import type { Ask } from "./data-functions.ts";
import { textOf } from "./functions/arguments.ts";
import { fromPlain } from "./functions/json.ts";

/** Of secrets without a lease. */
const READ_AGAIN_MS = 300_000;

export function vaultFunctions({ api, token }: VaultAccess, clock: Clock, ask: Ask): Functions {
  return {
    secret: (path, ...fields) => {
      const secret = ask(secretQuery(trimmed(path), bodyOf(fields)));
      return secret && shown(secret);
    },
    secrets: (path) => ask(followed(`vault.list(${trimmed(path)})`, (signal) => list(trimmed(path), signal))) ?? [],
  };

  function secretQuery(
    path: string,
    body: Readonly<Record<string, string>> | undefined,
  ): Query<VaultSecret | undefined> {
    if (body === undefined) return followed(`vault.read(${path})`, (signal) => read(path, signal));
    // What is written may be secret itself, and names are shown.
    const digest = createHash("sha256").update(JSON.stringify(body)).digest("hex").slice(0, 8);
    return followed(`vault.write(${path} -> ${digest})`, (signal) => api.write(path, body, token(), signal));
  }

  async function read(path: string, signal: AbortSignal): Promise<VaultSecret> {
    const versioned = await api.versioned(path, token(), signal);
    try {
      return await api.read(inFolder(path, versioned, "data"), token(), signal);
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) throw new Error(`no secret exists at ${path}`);
      throw error;
    }
  }

  async function list(path: string, signal: AbortSignal): Promise<readonly string[]> {
    const versioned = await api.versioned(path, token(), signal);
    return api.list(inFolder(path, versioned, "metadata"), token(), signal);
  }

  /** Asked again, it answers only once there is another value. */
  function followed<T>(name: string, get: (signal: AbortSignal) => Promise<T>): Query<T> {
    let last: T | undefined;
    return {
      name,
      fetch: async (index, signal) => {
        for (;;) {
          if (index > 0) await untilDue(last, signal);
          const value = await get(signal);
          const isNew = last === undefined || JSON.stringify(contentOf(value)) !== JSON.stringify(contentOf(last));
          last = value;
          if (isNew || index === 0) return { value, index: index + 1 };
        }
      },
    };
  }

  /** Keeps a lease for as long as Vault lets it. */
  async function untilDue(last: unknown, signal: AbortSignal): Promise<void> {
    const { lease_id: id = "", lease_duration: first = 0, renewable = false } = (last ?? {}) as Partial<VaultSecret>;
    if (id === "" || first === 0) return clock.after(READ_AGAIN_MS, signal);
    for (let seconds = first; ; ) {
      // What cannot be kept is used nearly to its end.
      await clock.after(seconds * 1000 * (renewable ? 0.5 : 0.9), signal);
      if (!renewable) return;
      try {
        const left = await api.renewLease(id, token(), signal);
        // Close to the end of all that it may live, it gets less and less.
        if (left < first / 2) return clock.after(left * 500, signal);
        seconds = left;
      } catch (error) {
        if (!(error instanceof ApiError) || error.status === 0 || error.status >= 500) throw error;
        return;
      }
    }
  }
}

/** Where a versioned engine keeps what a path names, unless the path says so itself. */
function inFolder(path: string, versioned: VersionedPath | undefined, folder: string): string {
  if (versioned === undefined || versioned.rest.startsWith(`${folder}/`)) return path;
  return `${versioned.mount}${folder}/${versioned.rest}`.replace(/\/$/, "");
}

function contentOf(value: unknown): unknown {
  return typeof value === "object" && value !== null && "data" in value ? value.data : value;
}

function shown(secret: VaultSecret): Readonly<Record<string, unknown>> {
  return {
    RequestID: secret.request_id,
    LeaseID: secret.lease_id,
    LeaseDuration: BigInt(secret.lease_duration),
    Renewable: secret.renewable,
    Data: fromPlain(secret.data ?? {}, true),
  };
}

const trimmed = (path: unknown): string =>
  textOf(path)
    .trim()
    .replace(/^\/+|\/+$/g, "");

/** `key=value` each. */
function bodyOf(fields: readonly unknown[]): Record<string, string> | undefined {
  if (fields.length === 0) return undefined;
  return Object.fromEntries(
    fields.map((field) => {
      const [, name, value] = /^([^=]+)=(.*)$/s.exec(textOf(field)) ?? [];
      if (name === undefined) throw new Error(`not k=v pair ${JSON.stringify(textOf(field))}`);
      return [name, value ?? ""];
    }),
  );
}
