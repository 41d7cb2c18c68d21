// Fills a machine's folder: as the first server of a new installation, or with a join token. A set-up that was
// interrupted can be repeated.
import { createPublicKey } from "node:crypto";
import { DAY, formatDuration, MINUTE, SteppeError } from "@steppe/model";
import type { Installation } from "@steppe/proto";
import { type Applicant, newMachine } from "./admission.ts";
import type { MachineFolder } from "./folder.ts";
import { type RedeemOptions, redeem } from "./redeem.ts";
import { machineEntry, Roster } from "./roster.ts";
import { createInstallationAuthority, Signer } from "./signer.ts";

const CERTIFICATE_TTL = { usual: 90 * DAY, min: MINUTE, max: 3650 * DAY };
const NO_SERVERS = { servers: () => [], sizeOf: () => 0 };

/** Replaces any installation that the folder has. */
export async function createInstallation(
  folder: MachineFolder,
  applicant: Applicant,
  nowNs: number,
  { AuthoritativeRegion = applicant.Region, CertificateTTL = CERTIFICATE_TTL.usual }: Partial<Installation> = {},
): Promise<void> {
  const { min, max } = CERTIFICATE_TTL;
  if (CertificateTTL < min || CertificateTTL > max)
    throw new SteppeError("invalid", `a certificate lasts from ${formatDuration(min)} to ${formatDuration(max)}`);
  const key = await folder.key();
  const { Region } = applicant;
  const self = newMachine(
    applicant,
    { ID: "", Role: "server", Region },
    { keyHash: folder.keyHash, nowNs },
    NO_SERVERS,
  );
  const authority = await createInstallationAuthority();
  const certificate = await new Signer(authority, CertificateTTL).sign(self, createPublicKey(key));
  folder.clear();
  folder.write(folder.caFile, authority.cert);
  folder.write(folder.caKeyFile, authority.key);
  using roster = new Roster(folder.rosterFile);
  roster.add([{ $case: "Installation", value: { AuthoritativeRegion, CertificateTTL } }, machineEntry(self)]);
  folder.write(folder.certFile, certificate);
}

/** Replaces any other installation that the folder has. */
export async function joinInstallation(folder: MachineFolder, options: Omit<RedeemOptions, "key">): Promise<void> {
  const { authority, AuthorityKey, Entries, Certificate } = await redeem({ ...options, key: await folder.key() });
  if (!belongsTo(folder, options.token.AuthorityHash)) folder.clear();
  folder.write(folder.caFile, authority);
  if (AuthorityKey !== "") folder.write(folder.caKeyFile, AuthorityKey);
  using roster = new Roster(folder.rosterFile);
  roster.add(Entries.flatMap(({ Kind }) => Kind ?? []));
  folder.write(folder.certFile, Certificate);
}

export function belongsTo(folder: MachineFolder, authorityHash: Uint8Array): boolean {
  return folder.hasJoined && folder.authorityHash === Buffer.from(authorityHash).toString("hex");
}
