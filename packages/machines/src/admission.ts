// Decides whether a machine may join, and what the roster then says about it. Pure.
import { formatTime, quote, SteppeError } from "@steppe/model";
import { type JoinRequest, type JoinToken, Machine } from "@steppe/proto";
import { statusOf } from "./join-token.ts";
import { machineIdOf, type Roster } from "./roster.ts";

/** One server has no replica. Three survive the loss of one, and five that of two. */
const SIZES = [1, 3, 5];
/** It is part of a DNS name in certificates. */
const REGION = /^[a-z0-9][a-z0-9_-]{0,62}$/;
const NAME = /^[^\s*/\\\p{Cc}]{1,128}$/u;
const ADDRESS = /^(\[[0-9a-f:.]+\]|[\w.-]+):\d{1,5}$/i;
const GET_ANOTHER = "Make another with `steppe machine token create -role ROLE`, or with `steppe init` on a server";

export type Servers = Pick<Roster, "servers" | "sizeOf">;

export function removedError({ Name, Region, RemoveTime }: Machine): SteppeError {
  const remedy = "To join again, stop its agent, delete its data directory, and use a new token";
  return new SteppeError(
    "permission-denied",
    `machine ${Name}.${Region} was removed from the installation at ${formatTime(RemoveTime)}. ${remedy}`,
  );
}

export function spentError({ ID, Uses }: JoinToken): SteppeError {
  const times = Uses === 1 ? "once" : `${Uses} times`;
  return new SteppeError("permission-denied", `token ${ID} is spent: it could be used ${times}. ${GET_ANOTHER}`);
}

/** Throws unless the caller may use the token in `role`, at a server of `region`. */
export function checkToken(
  token: JoinToken | undefined,
  { role, region, callerId }: { readonly role: string; readonly region: string; readonly callerId: string },
  nowNs: number,
): asserts token is JoinToken {
  const deny = (text: string) => new SteppeError("permission-denied", text);
  if (token === undefined) throw deny(`the token is wrong: this installation does not know it. ${GET_ANOTHER}`);
  if (token.Role !== role) throw deny(`token ${token.ID} has the role ${token.Role}, not ${role}`);
  // Only the log of the token's region counts its uses.
  if (token.Region !== region) throw deny(`token ${token.ID} is for the servers of ${token.Region}, not ${region}`);
  const status = statusOf({ ...token, UsedBy: token.UsedBy.filter((id) => id !== callerId) }, nowNs);
  if (status === "spent") throw spentError(token);
  if (status === "revoked")
    throw deny(`token ${token.ID} was revoked at ${formatTime(token.RevokeTime)}. ${GET_ANOTHER}`);
  if (status === "expired")
    throw deny(`token ${token.ID} expired at ${formatTime(token.ExpirationTime)}. ${GET_ANOTHER}`);
}

export type Applicant = Pick<JoinRequest, "Name" | "Region" | "Addresses" | "Servers"> & {
  readonly HasOwnLog?: boolean;
};

/** The record of a new machine. Throws if the roster has no place for it. */
export function newMachine(
  applicant: Applicant,
  token: Pick<JoinToken, "ID" | "Role" | "Region">,
  { keyHash, nowNs }: { readonly keyHash: string; readonly nowNs: number },
  roster: Servers,
): Machine {
  const { Name, Addresses } = applicant;
  const Region = applicant.Region || token.Region;
  if (!NAME.test(Name)) throw invalid(`a name has 1 to 128 characters, and no space, "*", "/" or "\\": ${quote(Name)}`);
  if (!REGION.test(Region)) throw invalid(`a region's name has a to z, digits, "-" and "_": ${quote(Region)}`);
  const ID = machineIdOf(keyHash);
  const common = { ID, KeyHash: keyHash, Name, Region, Role: token.Role, TokenID: token.ID, JoinTime: nowNs };
  if (token.Role === "node") {
    if (Region === token.Region) return Machine.create(common);
    const remedy = `steppe machine token create -role node -region ${Region}`;
    throw invalid(`token ${token.ID} is for nodes of ${token.Region}. Make one for ${Region} with \`${remedy}\``);
  }
  if (![Addresses?.Http, Addresses?.Grpc, Addresses?.Gossip].every((it) => ADDRESS.test(it ?? "")))
    throw invalid("a server needs its three addresses, each as host:port");
  const others = roster.servers(Region);
  if (applicant.HasOwnLog && others.length > 0) {
    const remedy = "To join without its data, stop its agent and delete its data directory";
    throw invalid(`this server has run alone, and its data cannot be merged into that of region ${Region}. ${remedy}`);
  }
  const twin = others.find((it) => it.Name === Name);
  if (twin !== undefined) {
    const remedy = `If this machine replaces it, run \`steppe machine remove ${Name}.${Region}\` first. Otherwise set -name`;
    throw invalid(`region ${Region} already has a server named ${Name}. ${remedy}`);
  }
  return Machine.create({
    ...common,
    // The order of joins must not depend on which server's clock is right.
    JoinTime: Math.max(nowNs, (others.at(-1)?.JoinTime ?? 0) + 1000),
    Addresses,
    Servers: regionSize(applicant.Servers, others.length, roster.sizeOf(Region)),
    CreatesLog: others.length === 0,
  });
}

function regionSize(wanted: number, servers: number, size: number): number {
  if (wanted !== 0 && !SIZES.includes(wanted)) throw invalid(`a region has 1, 3 or 5 servers, not ${wanted}`);
  if (servers === 0) return wanted || 1;
  const planned = Math.max(size, 3);
  if (wanted === 0 || wanted === planned) return planned;
  if (wanted === 1 || servers < planned)
    throw invalid(
      `the region is to have ${planned} servers; its size can change between 3 and 5 once they have joined`,
    );
  return wanted;
}

function invalid(text: string): SteppeError {
  return new SteppeError("invalid", text);
}
