import { createHash, type KeyObject, type X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { type CertificateName, certificateNames } from "./certificate-names.ts";

/** The trusted CA, and this process's own certificate and key, all in PEM format. */
export interface TlsMaterial {
  readonly ca: string | Buffer;
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

export interface TlsSettings {
  /** Whether certificates must name the right role and region, besides being signed by the CA. Default true. */
  readonly verifyNames?: boolean;
  /** Default TLSv1.2. */
  readonly minVersion?: "TLSv1.2" | "TLSv1.3";
  /** If set, a certificate counts only while this knows its key, and the names in it are ignored. */
  readonly ownerOf?: ((keyHash: string) => CertificateName | undefined) | undefined;
}

/** The SHA-256 of a public key, in hexadecimal, as NATS pins it. */
export function hashOfKey(publicKey: KeyObject): string {
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");
}

/**
 * A process's mutual TLS identity. Certificates can be replaced at run time: new connections use the newest material,
 * and open connections are unaffected.
 */
export class TlsIdentity {
  readonly verifyNames: boolean;
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
  readonly #ownerOf: TlsSettings["ownerOf"];
  /** The key at the other end of each open connection, if there is an `ownerOf`. */
  readonly #keys = new Map<Socket, string>();
  #material: TlsMaterial;
  #listeners = new Set<(material: TlsMaterial) => void>();

  constructor(material: TlsMaterial, { verifyNames = true, minVersion = "TLSv1.2", ownerOf }: TlsSettings = {}) {
    this.#ownerOf = ownerOf;
    this.#material = material;
    this.verifyNames = verifyNames;
    this.minVersion = minVersion;
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  replace(material: TlsMaterial): void {
    this.#material = material;
    for (const listener of this.#listeners) listener(material);
  }

  /** Says who is at the other end of `socket`, given its verified certificate; undefined if it must be refused. */
  admit(socket: Socket, certificate: X509Certificate): readonly CertificateName[] | undefined {
    if (this.#ownerOf === undefined) return certificateNames(certificate.subjectAltName);
    const keyHash = hashOfKey(certificate.publicKey);
    const owner = this.#ownerOf(keyHash);
    if (owner === undefined) return undefined;
    this.#keys.set(socket, keyHash);
    socket.once("close", () => this.#keys.delete(socket));
    return [owner];
  }

  /** Closes the connections of the keys that `ownerOf` no longer knows. */
  closeUnknown(): void {
    for (const [socket, keyHash] of this.#keys) if (this.#ownerOf?.(keyHash) === undefined) socket.destroy();
  }

  onReplace(listener: (material: TlsMaterial) => void): void {
    this.#listeners.add(listener);
  }
}
