// `<data_dir>/machine`: what a machine has once it has joined. The certificate is written last, and so marks the end of
// a set-up.
import { createPublicKey, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { hashOfKey, type TlsMaterial } from "@steppe/rpc";
import { writeAtomic } from "@steppe/runtime/atomic-write";

export class MachineFolder {
  readonly path: string;
  readonly keyFile: string;
  readonly certFile: string;
  readonly caFile: string;
  /** Only on a server. */
  readonly caKeyFile: string;
  readonly rosterFile: string;

  constructor(dataDir: string) {
    this.path = join(dataDir, "machine");
    this.keyFile = join(this.path, "key.pem");
    this.certFile = join(this.path, "cert.pem");
    this.caFile = join(this.path, "ca.pem");
    this.caKeyFile = join(this.path, "ca-key.pem");
    this.rosterFile = join(this.path, "roster.db");
  }

  get hasJoined(): boolean {
    return existsSync(this.certFile);
  }

  get keyHash(): string {
    return hashOfKey(createPublicKey(readFileSync(this.keyFile)));
  }

  get authorityHash(): string {
    return hashOfKey(new X509Certificate(readFileSync(this.caFile)).publicKey);
  }

  material(): TlsMaterial {
    return { ca: readFileSync(this.caFile), cert: readFileSync(this.certFile), key: readFileSync(this.keyFile) };
  }

  /** Creates the key only once, so that servers recognize a repeated join. */
  async key(): Promise<string> {
    if (!existsSync(this.keyFile)) {
      const { createKey } = await import("@steppe/runtime/certificates");
      // Tasks that run as other users pass through the data directory.
      mkdirSync(join(this.path, ".."), { recursive: true });
      mkdirSync(this.path, { recursive: true, mode: 0o700 });
      this.write(this.keyFile, await createKey());
    }
    return readFileSync(this.keyFile, "utf8");
  }

  write(file: string, pem: string): void {
    writeAtomic(file, pem, { sync: true });
  }

  /** Forgets the installation, and keeps the key. */
  clear(): void {
    for (const file of [this.certFile, this.caKeyFile, this.caFile, this.rosterFile, `${this.rosterFile}-journal`])
      rmSync(file, { force: true });
  }
}
