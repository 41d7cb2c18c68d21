import { createPublicKey } from "node:crypto";
import { variableName } from "@steppe/access";
import { encryptsVariables, isInUse } from "@steppe/leader";
import { fromJson, parseDuration, SteppeError, toJson } from "@steppe/model";
import {
  ChangeKeys,
  type KeyringListResponse,
  type KeyringPublicResponse,
  type KeyringRotateResponse,
  type NodeIntroductionRequest,
  type QueryMeta,
  type RootKey,
  type RootKeyMeta,
} from "@steppe/proto";
import { newRootKey, type RegionKeys } from "@steppe/server";
import { anybody, on } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import { firstOutcome } from "../first-outcome.ts";
import { type HttpReply, textReply } from "../http/exchange.ts";
import { metaHeaders } from "../http/meta.ts";
import { boolParam, hasParam, type Params } from "../http/params.ts";
import { fields, returning, rows } from "../http/replies.ts";
import { type ObjectShape, STRINGS } from "../http/shape.ts";
import { optionalBody } from "../http/target.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";

/** The lowest `max-age` with which clients are told to cache the public keys. */
const MAX_AGE_MIN_S = 15 * 60;

const KEY_REPLY = returning({ only: ["Index"], fields: { Key: ["RootKeyMeta", "The new key."] } }, keyJson);

const INTRODUCTION: ObjectShape = {
  name: "NodeIntroductionRequest",
  of: "NodeIntroductionRequest",
  fields: {
    TTL: [{ anyOf: ["string", "int64"] }, "How long the token is valid: a duration such as `5m`, or nanoseconds."],
  },
};

const DISCOVERY: ObjectShape = {
  name: "OidcDiscovery",
  description: "What others need to verify workload identities.",
  fields: {
    issuer: ["string", "The issuer that workload identities name."],
    jwks_uri: ["string", "URL of the public keys."],
    id_token_signing_alg_values_supported: [STRINGS, "The algorithms that sign workload identities."],
    response_types_supported: [STRINGS, "Always `code`."],
    subject_types_supported: [STRINGS, "Always `public`."],
  },
};

export const keyring: Methods<"keyring"> = {
  list: {
    kind: "read",
    summary: "List root keys",
    access: on("operator", "keyring-read"),
    merged: false,
    fromReplica: false,
    http: [
      { route: "GET /v1/operator/keyring/keys", reply: rows("Keys", "RootKeyMeta") },
      {
        route: "GET /v1/operator/keyring/status",
        isSteppeOnly: true,
        summary: "Check whether all keys can be used",
        name: "keyring.status",
        reply: returning("KeyringStatus", statusJson),
      },
    ],
    async handle(_, call, region) {
      const { monitor } = keysOf(region);
      const { keys, Meta } = await readKeys(call);
      const status = monitor.status();
      const UnreadableVariables = status.UnreadableVariables.filter(({ Namespace, Path }) =>
        call.allows("variables", variableName(Namespace, Path), "list"),
      );
      return { Keys: keys.map(metaOf), Meta, Status: { ...status, UnreadableVariables } };
    },
  },

  rotate: {
    kind: "write",
    summary: "Rotate the root key",
    access: on("operator", "keyring-rotate"),
    queueable: false,
    authoritative: false,
    http: [
      {
        route: "PUT|POST /v1/operator/keyring/rotate",
        params: {
          Full: ["full", hasParam, "Re-encrypt all variables with the new key, and discard a prepublished key."],
          PublishTime: ["publish_time", publishTime, "When the key becomes active, in Unix nanoseconds."],
        },
        reply: KEY_REPLY,
      },
      {
        route: "PUT|POST /v1/operator/keyring/reset",
        isSteppeOnly: true,
        name: "keyring.reset",
        summary: "Replace a root key whose wrapping key is lost",
        request: () => ({ Reset: true }),
        reply: KEY_REPLY,
      },
    ],
    async handle({ Full, PublishTime, Reset }, call, region) {
      const { view, clock, random } = region;
      const { keyring: ring } = keysOf(region);
      if (Full && PublishTime > 0) {
        throw new SteppeError("refused", "keyring cannot be prepublished and full rotated at the same time");
      }
      const writtenAt = (index: number) => [...view.rootKeys.byId.values()].find((it) => it.CreateIndex === index);
      // A reset would be refused the second time, because the first has made the keyring usable.
      const first = await firstOutcome(call, region);
      const firstKey = first && writtenAt(first.Index);
      if (firstKey !== undefined) return { Key: metaOf(firstKey), Index: firstKey.CreateIndex };
      const { active } = view.rootKeys;
      if (active === undefined) throw new SteppeError("refused", "the region has no root keys yet");
      const by = await (Reset ? ring.replacementFor(active) : ring.wrappingKeyOf(active));
      const key = await newRootKey(by, clock, random, PublishTime);
      // `Rekey` marks only the active key for re-encryption, so also mark earlier keys that still encrypt variables.
      const earlier = [...view.rootKeys.byId.values()]
        .filter((it) => Full && it.State === "inactive" && encryptsVariables(view, it))
        .map((it) => ({ ...it, State: "rekeying" }));
      // A full rotation is the answer to a leak, so no earlier key may become active later.
      const due = [...view.rootKeys.byId.values()].filter((it) => Full && it.State === "prepublished");
      const Keys = ChangeKeys.create({ Put: [...earlier, key], Remove: due.map((it) => it.KeyID), Rekey: Full });
      const { Index } = await call.write("Barrier", { Keys });
      // If the first attempt was still in flight, the log has ignored the key of this retry.
      return { Key: metaOf(view.rootKeys.get(key.KeyID) ?? writtenAt(Index) ?? key), Index };
    },
  },

  delete: {
    kind: "write",
    summary: "Delete a root key",
    access: on("operator", "keyring-delete"),
    queueable: false,
    authoritative: false,
    http: {
      route: "DELETE /v1/operator/keyring/key/{id}",
      id: "KeyID",
      params: { Force: ["force", boolParam, "Delete the key even if it is in use."] },
      reply: fields("Index"),
    },
    async handle({ KeyID, Force }, call, region) {
      keysOf(region);
      const first = firstOutcome(call, region);
      if (first !== undefined) return await first;
      const key = call.view.rootKeys.get(KeyID);
      if (KeyID === "") throw new SteppeError("refused", "root key ID is required");
      if (key === undefined) throw new SteppeError("refused", "root key not found");
      if (key.State === "active") {
        throw new SteppeError("refused", "active root key cannot be deleted - call rotate first");
      }
      // `Force` is needed while tasks run, and must not cost the variables that a full rotation is about to save.
      if (key.State === "rekeying" && encryptsVariables(call.view, key)) {
        const remedy = 'try again soon, or delete those that "steppe operator keyring status" lists as unreadable';
        throw new SteppeError("refused", `root key has variables that are not yet re-encrypted: ${remedy}`);
      }
      if (!Force && isInUse(call.view, key)) throw new SteppeError("refused", "root key in use, cannot delete");
      return await call.write("Barrier", { Keys: ChangeKeys.create({ Remove: [KeyID] }) });
    },
  },

  introduceNode: {
    kind: "write",
    summary: "Create an introduction token for a node",
    access: on("node", "write"),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/acl/identity/client-introduction-token",
      name: "acl.introduceNode",
      body: INTRODUCTION,
      async request(http) {
        const { TTL: given = 0, ...rest } = await optionalBody(http);
        const TTL = typeof given === "string" ? parseDuration(given || "0s") : given;
        if (TTL === undefined) throw new SteppeError("invalid", `invalid TTL: ${JSON.stringify(given)}`);
        return { ...fromJson<NodeIntroductionRequest>("NodeIntroductionRequest", { ...rest, TTL }), Write: undefined };
      },
      reply: fields("JWT"),
    },
    async handle({ NodeName: name, NodePool: pool, TTL }, _, region) {
      const { defaultTtlMs, maxTtlMs } = region.config.server.introduction;
      const ttl = Math.min(TTL || defaultTtlMs * 1e6, maxTtlMs * 1e6);
      if (ttl < 0) throw new SteppeError("invalid", "TTL must not be negative");
      return { JWT: await keysOf(region).identities.introduce({ name, pool: pool || "default" }, ttl) };
    },
  },

  listPublic: {
    kind: "read",
    summary: "List the public keys that verify workload identities",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: [
      {
        route: "GET /.well-known/jwks.json",
        reply: returning({ fields: { keys: [{ list: "PublicSigningKey" }, "The public keys."] } }, keySet),
      },
      {
        route: "GET /.well-known/openid-configuration",
        summary: "Read the OIDC discovery document",
        name: "keyring.oidcDiscovery",
        headers: [],
        reply: returning(DISCOVERY, discovery),
      },
    ],
    async handle(_, call, region) {
      keysOf(region);
      const { rotationMs, issuer: Issuer } = region.config.keyring;
      const { keys, Meta } = await readKeys(call);
      const newest = Math.max(0, ...keys.map(({ CreateTime }) => CreateTime));
      const left = (newest + rotationMs * 1e6 - call.clock.wallNs()) / 2e9;
      return { Keys: keys.map(publicKeyOf), Issuer, MaxAge: Math.round(Math.max(left, MAX_AGE_MIN_S)), Meta };
    },
  },
};

/** Throws `refused` in a region without a keyring. */
export function keysOf({ keys }: Region): RegionKeys {
  if (keys === undefined) throw new SteppeError("refused", "this region has no keyring");
  return keys;
}

function readKeys(call: ReadCall): Promise<{ keys: RootKey[]; Meta: QueryMeta }> {
  return call.readTables(["root-keys"], ({ rootKeys }) => ({ keys: [...rootKeys.byId.values()] }));
}

function metaOf({ PublicKey: _public, Wrapped: _wrapped, WrappedBy: _by, ...meta }: RootKey): RootKeyMeta {
  return meta;
}

function publicKeyOf({ KeyID: kid, PublicKey }: RootKey) {
  const key = createPublicKey({ key: Buffer.from(PublicKey), format: "der", type: "spki" });
  const { kty = "", n = "", e = "" } = key.export({ format: "jwk" });
  return { kty, kid, use: "sig", alg: "RS256", n, e };
}

function publishTime({ publish_time: text = "" }: Params): number {
  if (/^\d*$/.test(text)) return Number(text);
  throw new SteppeError("refused", `invalid publish_time: ${JSON.stringify(text)}`);
}

function statusJson({ Status }: KeyringListResponse): string {
  return JSON.stringify(Status);
}

function keyJson({ Key, Index }: KeyringRotateResponse): string {
  return `{"Key":${toJson("RootKeyMeta", Key ?? {})},"Index":${Index}}`;
}

function keySet({ Keys, MaxAge, Meta }: KeyringPublicResponse): HttpReply {
  const headers = { ...(Meta && metaHeaders(Meta)), "Cache-Control": `max-age=${MaxAge}` };
  return { headers, body: JSON.stringify({ keys: Keys }) };
}

function discovery({ Issuer }: KeyringPublicResponse): HttpReply {
  if (Issuer === "") return { headers: {}, ...textReply(404, "OIDC Discovery endpoint disabled") };
  const document = {
    issuer: Issuer,
    jwks_uri: `${Issuer.replace(/\/$/, "")}/.well-known/jwks.json`,
    id_token_signing_alg_values_supported: ["RS256"],
    response_types_supported: ["code"],
    subject_types_supported: ["public"],
  };
  return { headers: {}, body: JSON.stringify(document) };
}
