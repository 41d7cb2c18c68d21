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
}

/**
 * A process's mutual TLS identity. Certificates can be replaced at run time: new connections use the newest material,
 * and open connections are unaffected.
 */
export class TlsIdentity {
  readonly verifyNames: boolean;
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
  #material: TlsMaterial;
  #listeners = new Set<(material: TlsMaterial) => void>();

  constructor(material: TlsMaterial, { verifyNames = true, minVersion = "TLSv1.2" }: TlsSettings = {}) {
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

  onReplace(listener: (material: TlsMaterial) => void): void {
    this.#listeners.add(listener);
  }
}
