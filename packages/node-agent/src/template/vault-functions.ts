// The template functions `secret`, `secrets` and `pkiCert`.
import { type Functions, STRING } from "@steppe/template";
import { fromPlain, textOf } from "@steppe/template/functions";
import type { Certificate, SecretQueries } from "../vault/secret-queries.ts";
import type { VaultSecret } from "../vault/vault-api.ts";
import type { Ask } from "./data-functions.ts";

export interface OwnFile {
  readonly path: string;
  /** Reads the template's destination file. Returns undefined before the first rendering. */
  read(): string | undefined;
}

export function vaultFunctions(queries: SecretQueries, file: OwnFile, ask: Ask): Functions {
  return {
    secret: (path, ...fields) => {
      const query = fields.length === 0 ? queries.read(textOf(path)) : queries.write(textOf(path), bodyOf(fields));
      const secret = ask(query);
      return secret && shownSecret(secret);
    },
    secrets: (path) => ask(queries.list(textOf(path))) ?? [],
    pkiCert: (path, ...fields) => {
      const certificate = ask(queries.certificate(textOf(path), bodyOf(fields), file.path, file.read));
      return certificate && shownCertificate(certificate);
    },
  };
}

function shownSecret({ auth, ...secret }: VaultSecret): object {
  return {
    RequestID: secret.request_id,
    LeaseID: secret.lease_id,
    LeaseDuration: BigInt(secret.lease_duration),
    Renewable: secret.renewable,
    Data: fromPlain(secret.data ?? {}, true),
    Warnings: secret.warnings ?? [],
    Auth: auth
      ? {
          ClientToken: auth.client_token,
          Accessor: auth.accessor ?? "",
          Policies: auth.policies ?? [],
          Metadata: fromPlain(auth.metadata ?? {}),
          LeaseDuration: BigInt(auth.lease_duration),
          Renewable: auth.renewable,
        }
      : undefined,
    WrapInfo: undefined,
  };
}

function shownCertificate({ Cert, Key, CAChain }: Certificate): object {
  const parts = { Cert, Key, CA: CAChain[0] ?? "", CAChain };
  return { ...parts, Data: () => parts, [STRING]: () => Cert };
}

/** Parses `key=value` arguments. An empty argument is skipped, which allows a write without data. */
function bodyOf(fields: readonly unknown[]): Record<string, string> {
  const pairs = fields.map(textOf).flatMap((field) => {
    const [, name, value = ""] = /^([^=]+)=(.*)$/s.exec(field) ?? [];
    if (name === undefined && field !== "") throw new Error(`not k=v pair ${JSON.stringify(field)}`);
    return name === undefined ? [] : [[name.trim(), value.trim()]];
  });
  return Object.fromEntries(pairs);
}
