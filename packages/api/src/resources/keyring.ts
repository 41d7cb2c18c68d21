import { createPublicKey } from "node:crypto";
import { variableName } from "@steppe/access";
import { type Clock, type Random, type Service, SteppeError } from "@steppe/model";
import { ChangeKeys, type KeyringDefinition, type QueryOptions, type RootKey, type RootKeyMeta } from "@steppe/proto";
import {
  encryptsVariables,
  type IntroductionConfig,
  isInUse,
  type KeyringConfig,
  newRootKey,
  type Reader,
  type RegionKeys,
  type Writer,
} from "@steppe/server";

export interface KeyringServiceParts extends RegionKeys {
  readonly config: KeyringConfig;
  readonly reader: Reader;
  readonly writer: Writer;
  readonly introduction: IntroductionConfig;
  readonly clock: Clock;
  readonly random: Random;
}

/** Lists of keys are kept for at least so long; then they are asked for again. */
const MAX_AGE_MIN_S = 15 * 60;

/** The keys of this region. */
export function createKeyring(parts: KeyringServiceParts): Service<KeyringDefinition> {
  const { config, reader, writer, keyring, identities, monitor, introduction, clock, random } = parts;
  const { rootKeys } = reader.view;
  const read = (query: QueryOptions | undefined, call: Parameters<Reader["read"]>[1]) =>
    reader.read(query, call, { kind: "table", id: "root-keys" }, (view) => {
      const index = view.indexes.changedAt("root-keys");
      return { changedAt: index, index, value: [...view.rootKeys.byId.values()] };
    });

  return {
    async list({ Query }, call) {
      const { value, meta } = await read(Query, call);
      const status = monitor.status();
      const UnreadableVariables = status.UnreadableVariables.filter(
        ({ Namespace, Path }) => call.access?.allows("variables", variableName(Namespace, Path), "list") ?? true,
      );
      return { Keys: value.map(metaOf), Meta: meta, Status: { ...status, UnreadableVariables } };
    },

    async rotate({ Write, Full, PublishTime, Reset }, call) {
      if (Full && PublishTime > 0) {
        throw new SteppeError("refused", "keyring cannot be prepublished and full rotated at the same time");
      }
      await read(undefined, call);
      const { active } = rootKeys;
      if (active === undefined) {
        throw new SteppeError("refused", "the region has no keys yet: it gets them once all its servers are upgraded");
      }
      const by = await (Reset ? keyring.replacementFor(active) : keyring.wrappingKeyOf(active));
      const key = await newRootKey(by, clock, random, PublishTime);
      // `Rekey` retires the active key alone, and variables may still be under earlier ones.
      const earlier = [...rootKeys.byId.values()]
        .filter((it) => Full && it.State === "inactive" && encryptsVariables(reader.view, it))
        .map((it) => ({ ...it, State: "rekeying" }));
      const Keys = ChangeKeys.create({ Put: [...earlier, key], Rekey: Full });
      const { Index } = await writer.write(Write, call, { $case: "Barrier", value: { Keys } });
      return { Key: metaOf(rootKeys.get(key.KeyID) ?? key), Index };
    },

    async delete({ Write, KeyID, Force }, call) {
      // What uses the key may have been written through another server a moment ago.
      await read(undefined, call);
      const key = rootKeys.get(KeyID);
      if (KeyID === "") throw new SteppeError("refused", "root key ID is required");
      if (key === undefined) throw new SteppeError("refused", "root key not found");
      if (key.State === "active") {
        throw new SteppeError("refused", "active root key cannot be deleted - call rotate first");
      }
      if (!Force && isInUse(reader.view, key)) throw new SteppeError("refused", "root key in use, cannot delete");
      const Keys = ChangeKeys.create({ Remove: [KeyID] });
      const { Index } = await writer.write(Write, call, { $case: "Barrier", value: { Keys } });
      return { Index };
    },

    async introduceNode({ NodeName: name, NodePool: pool, TTL }) {
      const ttl = Math.min(TTL || introduction.defaultTtlMs * 1e6, introduction.maxTtlMs * 1e6);
      if (ttl < 0) throw new SteppeError("invalid", "TTL must not be negative");
      return { JWT: await identities.introduce({ name, pool: pool || "default" }, ttl) };
    },

    async listPublic({ Query }, call) {
      const { value, meta } = await read(Query, call);
      const newest = Math.max(0, ...value.map(({ CreateTime }) => CreateTime));
      const left = (newest + config.rotationMs * 1e6 - clock.wallNs()) / 2e9;
      return {
        Keys: value.map(publicKeyOf),
        Issuer: config.issuer,
        MaxAge: Math.round(Math.max(left, MAX_AGE_MIN_S)),
        Meta: meta,
      };
    },
  };
}

function metaOf({ PublicKey: _public, Wrapped: _wrapped, WrappedBy: _by, ...meta }: RootKey): RootKeyMeta {
  return meta;
}

function publicKeyOf({ KeyID: kid, PublicKey }: RootKey) {
  const key = createPublicKey({ key: Buffer.from(PublicKey), format: "der", type: "spki" });
  const { kty = "", n = "", e = "" } = key.export({ format: "jwk" });
  return { kty, kid, use: "sig", alg: "RS256", n, e };
}
