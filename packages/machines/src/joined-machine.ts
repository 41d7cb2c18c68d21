// A machine that has joined an installation: its files, its roster, and what a server's operator can do with those.
import { createHmac, createPublicKey } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { SteppeError } from "@steppe/model";
import type { JoinToken, Machine } from "@steppe/proto";
import type { CertificateName } from "@steppe/rpc";
import type { MachineFolder } from "./folder.ts";
import { newToken, type TokenOrder } from "./join-token.ts";
import { grpcAddressesOf, machineEntry, machineIdOf, Roster, tokenEntry } from "./roster.ts";
import { Signer } from "./signer.ts";

export class JoinedMachine implements Disposable {
  readonly folder: MachineFolder;
  readonly roster: Roster;
  readonly id: string;
  #signer: Promise<Signer> | undefined;

  /** Throws if the machine has not joined. */
  constructor(folder: MachineFolder) {
    const remedy = "run `steppe join TOKEN`. If no other server is left, run `steppe init -force -region NAME`";
    const missing = [folder.certFile, folder.rosterFile].find((file) => !existsSync(file));
    if (missing !== undefined) throw new SteppeError("invalid", `${missing} is missing: ${remedy}`);
    this.folder = folder;
    this.id = machineIdOf(folder.keyHash);
    this.roster = new Roster(folder.rosterFile);
    if (this.roster.machine(this.id) === undefined)
      throw new SteppeError("invalid", `${folder.rosterFile} lacks this machine: delete that file, and ${remedy}`);
  }

  get self(): Machine {
    return this.roster.machine(this.id) as Machine;
  }

  /** Says who has a key, for `TlsIdentity`. */
  readonly ownerOf = (keyHash: string): CertificateName | undefined => {
    const machine = this.roster.member(keyHash);
    return (
      machine && {
        role: machine.Role === "server" ? "server" : "client",
        region: machine.Region,
        machineId: machine.ID,
      }
    );
  };

  /** Its node has the machine's ID, so that servers can tell which node a caller may be. */
  nodeCredentials(): { readonly id: string; readonly secretId: string } {
    return { id: this.id, secretId: secretOf(this.folder.keyFile, "node") };
  }

  // The rest is for servers.

  signer(): Promise<Signer> {
    this.#signer ??= Signer.open(this.folder, this.roster.installation.CertificateTTL);
    return this.#signer;
  }

  /** Signs and stores a new certificate for this server. */
  async certifySelf(): Promise<void> {
    const { folder } = this;
    const signer = await this.signer();
    folder.write(folder.certFile, await signer.sign(this.self, createPublicKey(readFileSync(folder.keyFile))));
  }

  /** A secret for one purpose, as a UUID, which all servers of the installation know and nobody else. */
  sharedSecret(purpose: string): string {
    return secretOf(this.folder.caKeyFile, purpose);
  }

  /** Changes this server's own record. */
  update(changes: Partial<Pick<Machine, "Addresses" | "CreatesLog">>): void {
    const changed = { ...this.self, ...changes };
    if (JSON.stringify(changed) !== JSON.stringify(this.self))
      this.roster.add([machineEntry({ ...changed, Version: changed.Version + 1 })]);
  }

  createToken(order: TokenOrder, nowNs: number): { readonly record: JoinToken; readonly text: string } {
    // This server comes first: it is up, and has the token before any other.
    const servers = this.roster
      .servers(order.region)
      .sort((a, b) => Number(b.ID === this.id) - Number(a.ID === this.id));
    const Addresses = grpcAddressesOf(servers);
    const made = newToken(order, { AuthorityHash: Buffer.from(this.folder.authorityHash, "hex"), Addresses }, nowNs);
    this.roster.add([tokenEntry(made.record)]);
    return made;
  }

  revokeToken(token: JoinToken, nowNs: number): void {
    this.roster.add([tokenEntry({ ...token, RevokeTime: token.RevokeTime || nowNs })]);
  }

  /** Also revokes the token that the machine joined with, which whoever has the machine may find on it. */
  remove(machine: Machine, nowNs: number): void {
    const tokens = this.roster.tokens().filter(({ ID, RevokeTime }) => ID === machine.TokenID && RevokeTime === 0);
    this.roster.add([
      machineEntry({ ...machine, RemoveTime: machine.RemoveTime || nowNs }),
      ...tokens.map((token) => tokenEntry({ ...token, RevokeTime: nowNs })),
    ]);
  }

  [Symbol.dispose](): void {
    this.roster[Symbol.dispose]();
  }
}

function secretOf(keyFile: string, purpose: string): string {
  return machineIdOf(createHmac("sha256", readFileSync(keyFile)).update(purpose).digest("hex"));
}
