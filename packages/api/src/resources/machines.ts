// The roster's machines and join tokens. None of this is in the log: the server that takes a write changes its own copy
// of the roster, and the others copy it from there.
import type { Roster } from "@steppe/machines";
import { statusOf, TOKEN_ROLES } from "@steppe/machines/join-token";
import { DAY, formatDuration, fromJson, listToJson, parseDuration, quote, SteppeError, toJson } from "@steppe/model";
import type { JoinToken, JoinTokenCreateRequest, JoinTokenStub, Machine, MachineStub } from "@steppe/proto";
import { type AccessRule, management } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { boolParam } from "../http/params.ts";
import { returning } from "../http/replies.ts";
import type { ObjectShape } from "../http/shape.ts";
import { optionalBody } from "../http/target.ts";
import type { Joined } from "../joined.ts";
import { findMachine, fullName, whyNeeded } from "../machines/removal.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";

const TTL_MAX = 3650 * DAY;

const TOKEN_ORDER: ObjectShape = {
  name: "JoinTokenCreateRequest",
  of: "JoinTokenCreateRequest",
  needs: ["Role"],
  fields: {
    TTL: [
      { anyOf: ["string", "int64"] },
      "How long the token is valid: a duration such as `2h`, or nanoseconds. Default: 24 h for a node, otherwise 2 h.",
    ],
  },
};

/** The roster is that of all regions, and a join token can give control of them all. */
const globalManagement: AccessRule<unknown> = (access, request, view) => {
  management(access, request, view);
  access.requireGlobal();
  return undefined;
};

const whole = (message: string) => returning<object>(message, (it) => toJson(message, it));

export const machines: Methods<"machines"> = {
  list: {
    kind: "read",
    summary: "List the machines of all regions",
    access: management,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/machines",
      isSteppeOnly: true,
      reply: returning({ list: "MachineStub" }, (it) => listToJson("MachineStub", it.Machines)),
    },
    async handle(_, call, region) {
      const all = (await rosterFor(call, region))?.machines() ?? [];
      return { Machines: all.sort((a, b) => a.JoinTime - b.JoinTime).map(machineStub) };
    },
  },

  remove: {
    kind: "write",
    summary: "Remove a machine for good, and revoke the token that it joined with",
    access: globalManagement,
    queueable: false,
    authoritative: false,
    worksWithoutQuorum: true,
    http: {
      route: "DELETE /v1/machine/{id}",
      isSteppeOnly: true,
      id: "Machine",
      missingId: "missing machine name or ID",
      params: { Force: ["force", boolParam, "Remove a server even if its region then has no majority."] },
      reply: whole("MachineRemoveResponse"),
    },
    async handle({ Machine: wanted, Force }, _, region) {
      const { machine } = joinedOf(region);
      const { roster } = machine;
      const found = findMachine(roster.machines(), wanted);
      if (found.Role === "server" && found.RemoveTime === 0 && !Force) {
        const alive = region.regions.servers(found.Region).flatMap((it) => (it.alive ? it.name : []));
        const why = whyNeeded(found, {
          servers: roster.servers(found.Region),
          size: roster.sizeOf(found.Region),
          alive,
        });
        if (why !== undefined) throw new SteppeError("invalid", `${why}. -force removes it anyway`);
      }
      machine.remove(found, region.clock.wallNs());
      if (found.RemoveTime === 0)
        region.logger.info({ machine: fullName(found), id: found.ID }, "a machine was removed");
      const Machine = machineStub(roster.machine(found.ID) ?? found);
      return { Machine, RevokedTokenID: found.TokenID, Unconfirmed: await unconfirmed(region) };
    },
  },

  listTokens: {
    kind: "read",
    summary: "List the join tokens of all regions, without their secrets",
    access: management,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/join-tokens",
      isSteppeOnly: true,
      reply: returning({ list: "JoinTokenStub" }, (it) => listToJson("JoinTokenStub", it.Tokens)),
    },
    async handle(_, call, region) {
      const roster = await rosterFor(call, region);
      if (roster === undefined) return { Tokens: [] };
      const joins = Map.groupBy(roster.machines(), ({ TokenID }) => TokenID);
      const all = roster.tokens().sort((a, b) => a.CreateTime - b.CreateTime);
      return { Tokens: all.map((it) => tokenStub(it, joins.get(it.ID) ?? [], region)) };
    },
  },

  createToken: {
    kind: "write",
    summary: "Create a token with which a machine joins, or an operator logs in",
    access: globalManagement,
    queueable: false,
    authoritative: false,
    worksWithoutQuorum: true,
    http: {
      route: "PUT|POST /v1/join-token",
      isSteppeOnly: true,
      body: TOKEN_ORDER,
      request: readOrder,
      reply: whole("JoinTokenCreateResponse"),
    },
    // If a forwarded call is repeated, the token of the lost response is harmless: nobody has its secret.
    async handle({ Role, TTL: ttlNs, Uses: uses }, _, region) {
      const { machine } = joinedOf(region);
      const role = TOKEN_ROLES.find((it) => it === Role);
      if (role === undefined)
        throw new SteppeError("invalid", `a token's role is server, node or operator, not ${quote(Role)}`);
      if (ttlNs !== undefined && (ttlNs <= 0 || ttlNs > TTL_MAX))
        throw new SteppeError("invalid", `a token's TTL must be positive, and at most ${formatDuration(TTL_MAX)}`);
      const order = { role, region: region.config.region, ttlNs, uses };
      const { record, text } = machine.createToken(order, region.clock.wallNs());
      return { Token: tokenStub(record, [], region), Secret: text, Unconfirmed: await unconfirmed(region) };
    },
  },

  revokeToken: {
    kind: "write",
    summary: "Revoke a join token",
    access: globalManagement,
    queueable: false,
    authoritative: false,
    worksWithoutQuorum: true,
    http: {
      route: "DELETE /v1/join-token/{id}",
      isSteppeOnly: true,
      id: "ID",
      missingId: "missing token ID",
      reply: whole("JoinTokenRevokeResponse"),
    },
    async handle({ ID }, _, region) {
      const { machine } = joinedOf(region);
      const { roster } = machine;
      const matching = () => roster.tokens().filter((it) => it.ID === ID);
      for (const token of matching()) machine.revokeToken(token, region.clock.wallNs());
      const [revoked] = matching();
      // The error does not quote the ID, which may be a secret that was given by mistake.
      if (revoked === undefined) throw new SteppeError("not-found", "no join token has this ID");
      const joins = roster.machines().filter(({ TokenID }) => TokenID === ID);
      return { Token: tokenStub(revoked, joins, region), Unconfirmed: await unconfirmed(region) };
    },
  },
};

function joinedOf({ joined }: Region): Joined {
  if (joined === undefined) {
    const text =
      "this server was set up by hand: only an installation that `steppe init` has made keeps machines and join tokens";
    throw new SteppeError("invalid", text);
  }
  // `steppe init` adds tokens from another process.
  joined.machine.roster.refresh();
  return joined;
}

/** Catches up with the log if it can, so that a deleted ACL token is noticed. A server that was set up by hand has no roster. */
async function rosterFor(call: ReadCall, region: Region): Promise<Roster | undefined> {
  if (!call.query.AllowStale) await region.tryCatchUp();
  return region.joined && joinedOf(region).machine.roster;
}

async function unconfirmed(region: Region): Promise<string[]> {
  return (await joinedOf(region).receipts.unconfirmed()).map(fullName);
}

async function readOrder(http: HttpRequest): Promise<Partial<JoinTokenCreateRequest>> {
  const { TTL: given, ...rest } = await optionalBody(http);
  const TTL = typeof given === "string" ? parseDuration(given) : given;
  if (TTL === undefined && given !== undefined)
    throw new SteppeError("invalid", `invalid TTL: ${JSON.stringify(given)}`);
  return {
    ...fromJson<JoinTokenCreateRequest>("JoinTokenCreateRequest", { ...rest, TTL: TTL ?? null }),
    Write: undefined,
  };
}

function machineStub({ ID, Name, Region, Role, Addresses, TokenID, JoinTime, RemoveTime }: Machine): MachineStub {
  return { ID, Name, Region, Role, Addresses, TokenID, JoinTime, RemoveTime };
}

/** `joins` are the machines that have joined with the token. */
function tokenStub(token: JoinToken, joins: readonly Machine[], { clock }: Region): JoinTokenStub {
  const { ID, Role, Region, Uses, UsedBy, CreateTime, ExpirationTime } = token;
  const Used = Math.max(UsedBy.length, joins.length);
  return { ID, Role, Region, Status: statusOf(token, clock.wallNs()), Uses, Used, CreateTime, ExpirationTime };
}
