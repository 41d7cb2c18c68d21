// Join tokens: `steppe-ROLE-…`, where the rest is a `JoinSecret` and a checksum in base64url.
import { createHash, randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { HOUR, SteppeError } from "@steppe/model";
import { JoinSecret, JoinToken } from "@steppe/proto";

export const TOKEN_ROLES = ["server", "node", "operator"] as const;
export type TokenRole = (typeof TOKEN_ROLES)[number];

/** A server's token and an operator's give full control, so they are short-lived. */
const DEFAULTS: ReadonlyMap<TokenRole, { readonly ttlNs: number; readonly uses: number }> = new Map([
  ["server", { ttlNs: 2 * HOUR, uses: 0 }],
  ["node", { ttlNs: 24 * HOUR, uses: 0 }],
  ["operator", { ttlNs: 2 * HOUR, uses: 1 }],
]);
const SECRET_BYTES = 16;
const CHECKSUM_BYTES = 4;

export interface TokenOrder {
  readonly role: TokenRole;
  readonly region: string;
  readonly ttlNs?: number | undefined;
  /** 0: any number. */
  readonly uses?: number | undefined;
}

export interface HeldToken extends JoinSecret {
  readonly role: TokenRole;
}

export function hashOfSecret(secret: Uint8Array): string {
  return createHash("sha256").update(secret).digest("hex");
}

/** Returns what the servers keep, and the text that only its holder has. */
export function newToken(
  { role, region, ttlNs, uses }: TokenOrder,
  where: Omit<JoinSecret, "Secret">,
  nowNs: number,
): { readonly record: JoinToken; readonly text: string } {
  const Secret = randomBytes(SECRET_BYTES);
  const Hash = hashOfSecret(Secret);
  const defaults = DEFAULTS.get(role);
  const record = JoinToken.create({
    ID: Hash.slice(0, 8),
    Hash,
    Role: role,
    Region: region,
    CreateTime: nowNs,
    ExpirationTime: nowNs + (ttlNs ?? defaults?.ttlNs ?? 0),
    Uses: uses ?? defaults?.uses ?? 1,
  });
  const body = JoinSecret.encode({ ...where, Secret }).finish();
  return { record, text: `steppe-${role}-${Buffer.concat([body, checksumOf(body)]).toString("base64url")}` };
}

/** Ignores white space, because terminals and mail wrap long lines. Its errors do not quote the text. */
export function parseToken(text: string): HeldToken {
  const [, role, rest = ""] = /^steppe-(server|node|operator)-(.*)$/.exec(text.replace(/\s/g, "")) ?? [];
  if (role === undefined)
    throw new SteppeError(
      "invalid",
      "this is no join token: one begins with steppe-server-, steppe-node- or steppe-operator-",
    );
  const bytes = Buffer.from(rest, "base64url");
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  if (body.length === 0 || !checksumOf(body).equals(bytes.subarray(-CHECKSUM_BYTES)))
    throw new SteppeError("invalid", "the token is incomplete or mistyped: copy it again");
  return { ...JoinSecret.decode(body), role: role as TokenRole };
}

export type TokenStatus = "valid" | "revoked" | "spent" | "expired";

export function statusOf({ RevokeTime, Uses, UsedBy, ExpirationTime }: JoinToken, nowNs: number): TokenStatus {
  if (RevokeTime !== 0) return "revoked";
  if (Uses > 0 && UsedBy.length >= Uses) return "spent";
  return ExpirationTime <= nowNs ? "expired" : "valid";
}

function checksumOf(bytes: Uint8Array): Buffer {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32BE(crc32(bytes));
  return checksum;
}
