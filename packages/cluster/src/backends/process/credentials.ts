// Every user of the machine can reach a port on loopback, and nats-server cannot tell them apart, so it requires a
// password. With access control, gRPC requires a certificate. Both are new at each start of the whole cluster.
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { reserveEntry } from "../../folder/manifest.ts";
import { readJson } from "../../host/files.ts";
import type { AgentConfig } from "../../topology/options.ts";
import type { ProcessPlan } from "../../topology/topology.ts";

const FILE = "credentials.json";
/** The certificates' validity, which is longer than any cluster runs. */
const DAYS = 3650;
export const NATS_USER = "steppe";

/** A stored format: a new daemon reads it to take over the running processes. */
export interface Credentials {
  readonly natsPassword: string;
  /** Undefined without access control. */
  readonly authority?: Authority | undefined;
}

/** A CA's certificate and key, in PEM. */
interface Authority {
  readonly cert: string;
  readonly key: string;
}

export async function createCredentials(folder: string, hasAcl: boolean): Promise<Credentials> {
  const credentials = {
    natsPassword: randomBytes(24).toString("hex"),
    authority: hasAcl ? await newAuthority() : undefined,
  };
  reserveEntry(folder, `${FILE}.new`);
  writeAtomic(reserveEntry(folder, FILE), JSON.stringify(credentials));
  return credentials;
}

async function newAuthority(): Promise<Authority> {
  const { createAuthority } = await import("@steppe/runtime/certificates");
  const { cert, key } = await createAuthority("Steppe local cluster", DAYS);
  return { cert, key };
}

/** Undefined for processes of an older release, which are taken over only to be stopped. */
export function readCredentials(folder: string): Credentials | undefined {
  return readJson<Credentials>(join(folder, FILE)) as Credentials | undefined;
}

/** Writes an agent's certificate into its directory, and resolves with its `tls` block. */
export async function issueCertificate(
  authority: Authority,
  { role, region, folder }: ProcessPlan & { readonly folder: string },
): Promise<AgentConfig> {
  const { openAuthority } = await import("@steppe/runtime/certificates");
  const issuer = await openAuthority(authority.cert, authority.key);
  const name = `${role}.${region}.steppe`;
  const { cert, key } = await issuer.sign({ commonName: name, dnsNames: [name], ipAddresses: [], days: DAYS });
  const write = async (file: string, pem: string): Promise<string> => {
    await writeFile(join(folder, file), pem, { mode: 0o600 });
    return join(folder, file);
  };
  return {
    rpc: true,
    // The host name check is off because one user owns all keys, and may configure an agent with a role or region other
    // than the one in its certificate.
    verify_server_hostname: false,
    ca_file: await write("ca.pem", authority.cert),
    cert_file: await write("cert.pem", cert),
    key_file: await write("key.pem", key),
  };
}
