// Signs machines' certificates with the installation's authority, whose key every server has.
import type { KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { DAY, MILLISECOND } from "@steppe/model";
import type { Machine } from "@steppe/proto";
import { splitAddress } from "@steppe/rpc";
import type { Authority } from "@steppe/runtime/certificates";
import type { MachineFolder } from "./folder.ts";

/** Nothing renews the authority, so it must outlast the installation, and hold even if it was made by a wrong clock. */
const AUTHORITY_DAYS = 36_500;
const AUTHORITY_BACKDATED = 3650 * DAY;
/** A certificate must hold at once on a machine whose clock is behind. */
const BACKDATED_MAX = DAY;
const HOST_NAME = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/i;

export async function createInstallationAuthority(): Promise<Authority> {
  const { createAuthority } = await import("@steppe/runtime/certificates");
  return await createAuthority("Steppe installation", AUTHORITY_DAYS, AUTHORITY_BACKDATED / MILLISECOND);
}

export class Signer {
  readonly #authority: Authority;
  readonly #ttlNs: number;

  constructor(authority: Authority, ttlNs: number) {
    this.#authority = authority;
    this.#ttlNs = ttlNs;
  }

  static async open({ caFile, caKeyFile }: MachineFolder, ttlNs: number): Promise<Signer> {
    const { openAuthority } = await import("@steppe/runtime/certificates");
    return new Signer(await openAuthority(readFileSync(caFile, "utf8"), readFileSync(caKeyFile, "utf8")), ttlNs);
  }

  get authorityKey(): string {
    return this.#authority.key;
  }

  /** A node chooses its name, so its certificate has neither that nor an address: it could pose as a server. */
  sign({ Role, Region, Name, Addresses }: Machine, publicKey: KeyObject): Promise<string> {
    const commonName = `${Role === "server" ? "server" : "client"}.${Region}.steppe`;
    const own = Role === "server" && Addresses ? [Name, ...[Addresses.Http, Addresses.Grpc].map(hostOf)] : [];
    const hosts = [...new Set([commonName, "localhost", "127.0.0.1", ...own])];
    return this.#authority.certify(publicKey, {
      commonName,
      dnsNames: hosts.filter((host) => isIP(host) === 0 && (host === commonName || HOST_NAME.test(host))),
      ipAddresses: hosts.filter((host) => isIP(host) !== 0),
      days: this.#ttlNs / DAY,
      backdatedMs: Math.min(this.#ttlNs, BACKDATED_MAX) / MILLISECOND,
    });
  }
}

function hostOf(address: string): string {
  return splitAddress(address).host;
}
