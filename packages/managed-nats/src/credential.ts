/**
 * The credential with which a server joins its region's NATS cluster. One is always required, because the log holds
 * every token. All servers of a region choose the same kind without coordinating:
 *
 * 1. With `tls { rpc = true }`, the agent's certificate. With a roster, its key must be on that too.
 * 2. Else with `server.encrypt`, a password derived from that key.
 * 3. Else on loopback, a password derived from a file that only this user can read.
 * 4. Else, which needs `insecure`, a generated certificate. The server trusts the certificates at its join addresses.
 */
import { createHmac, randomBytes, X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { link, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@steppe/log";
import { isLoopback } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { stateFolder } from "@steppe/runtime/user-folders";
import type { RouteCredential } from "./config-file.ts";
import type { ManagedNatsConfig, RegionRoster, TlsFiles } from "./settings.ts";

/** A generated certificate is never renewed, so it must last as long as the data directory. */
const OWN_CERTIFICATE_DAYS = 36_500;

export interface CredentialSource {
  readonly region: string;
  readonly tls: TlsFiles | undefined;
  readonly roster: RegionRoster | undefined;
  readonly managed: ManagedNatsConfig;
  /** A directory that is private to this server. */
  readonly folder: string;
}

export interface Credential {
  readonly route: RouteCredential;
  /** A hint for the operator, logged when another server is reachable but does not join. */
  readonly advice: string;
  /**
   * Set only if the server generated its own certificate: replaces the list of other servers' certificates to trust.
   */
  trust?(certificates: readonly string[]): Promise<void>;
}

export async function openCredential({ region, tls, roster, managed, folder }: CredentialSource): Promise<Credential> {
  if (tls?.rpc) return await ofAgent(tls, region, roster);
  if (managed.key !== undefined) return ofKey(managed.key, region, "all servers need the same server.encrypt");
  if (isLoopback(managed.listen.host)) {
    return ofKey(await loopbackKey(), region, "servers on loopback need the same user, or the same server.encrypt");
  }
  return await ofItsOwn(folder, region);
}

async function ofAgent(
  { caFile, certFile, keyFile }: TlsFiles,
  region: string,
  roster: RegionRoster | undefined,
): Promise<Credential> {
  const certificate = new X509Certificate(await readFile(certFile));
  const names = ["nomad", "steppe"].map((domain) => `server.${region.toLowerCase()}.${domain}`);
  const name = names.find((it) => certificate.checkHost(it) !== undefined);
  const advice = `all servers need a certificate for ${name ?? "their IP address"} from the same authority`;
  return { route: { kind: "certificate", caFile, certFile, keyFile, name, pinnedKeys: roster?.keys }, advice };
}

function ofKey(key: string, region: string, advice: string): Credential {
  // The prefix is needed because NATS parses a password that begins with a digit as a number.
  const password = `k${createHmac("sha256", key).update(`NATS routes of ${region}`).digest("hex")}`;
  return { route: { kind: "password", password }, advice };
}

/** Reads the key that this user's loopback servers share. The first server creates it, atomically by a hard link. */
async function loopbackKey(): Promise<string> {
  const path = join(stateFolder(), "loopback.key");
  const draft = `${path}.${randomBytes(8).toString("hex")}`;
  try {
    if (!existsSync(path)) {
      await mkdir(stateFolder(), { recursive: true });
      await writeFile(draft, randomBytes(32).toString("base64"), { mode: 0o600, flush: true });
      await link(draft, path).catch((error: unknown) => existsSync(path) || Promise.reject(error));
      await rm(draft);
    }
    return await readFile(path, "utf8");
  } catch (cause) {
    const remedy = "set server.encrypt to a key from `steppe operator gossip keyring generate` instead";
    throw new Error(`cannot store the servers' shared key in ${path} (${(cause as Error).message}): ${remedy}`, {
      cause,
    });
  }
}

async function ofItsOwn(folder: string, region: string): Promise<Credential> {
  // Hex-encoded, because a region's name may not be a valid DNS label.
  const name = `server.${Buffer.from(region).toString("hex").slice(0, 62)}.steppe`;
  const [ownFile, caFile] = [join(folder, "identity.pem"), join(folder, "trusted.pem")];
  const write = (path: string, text: string) => replaceFile(createFiles(), path, Buffer.from(text));
  if (!existsSync(ownFile)) await write(ownFile, await newIdentity(name));
  const own = new X509Certificate(await readFile(ownFile)).toString();
  return {
    route: { kind: "certificate", caFile, certFile: ownFile, keyFile: ownFile, name },
    advice: "without server.encrypt or TLS, each server must list all others in retry_join",
    trust: (certificates) => write(caFile, [own, ...certificates].join("")),
  };
}

/**
 * Returns a new certificate and key in PEM. The issuer gets the same name as the subject, because Go presents a
 * certificate only to a peer that trusts the issuer's name.
 */
async function newIdentity(name: string): Promise<string> {
  const { createAuthority } = await import("@steppe/runtime/certificates");
  const authority = await createAuthority(name, OWN_CERTIFICATE_DAYS);
  const request = { commonName: name, dnsNames: [name], ipAddresses: [], days: OWN_CERTIFICATE_DAYS };
  const { cert, key } = await authority.sign(request);
  return cert + key;
}
