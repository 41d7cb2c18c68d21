import { denied } from "@steppe/access";
import { checkFirstBootstrap, isShared } from "@steppe/federation";
import {
  type Call,
  type Clock,
  MINUTE,
  type Random,
  type RegionServices,
  type Service,
  SteppeError,
} from "@steppe/model";
import {
  type AclAuthMethod,
  type AclBindingRule,
  type AclDefinition,
  AclNames,
  AclObjects,
  type AclPolicy,
  type AclRole,
  type AclSharedResponse,
  type AclToken,
  AclTokenListStub,
  ChangeAcl,
  type Outcome,
  type QueryOptions,
  type WriteOptions,
} from "@steppe/proto";
import type { AclConfig, Answer, Keyring, Reader, Writer } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { Caller, Callers } from "../access/callers.ts";
import { type CompleteParts, completeObjects, VALID_ID } from "../access/complete.ts";
import { createPager, type Listing } from "../lists/paging.ts";
import { shownAuthMethod } from "../lists/stubs.ts";
import { createAclReplication } from "./acl-replication.ts";
import { createLogins, type LoginParts } from "./logins.ts";

export interface AclParts {
  readonly reader: Reader;
  readonly writer: Writer;
  readonly callers: Callers;
  /** Absent: nobody logs in by a browser. */
  readonly keyring: Keyring | undefined;
  readonly config: AclConfig;
  readonly region: string;
  /** With a live server. */
  regions(): readonly string[];
  route(region: string): Pick<RegionServices, "acl">;
  /** Of the bootstrap that an operator lets be done again; 0 for none. */
  resetIndex(): Promise<number>;
  readonly clock: Clock;
  readonly random: Random;
}

const SHARED_TABLES = ["acl", "namespaces", "node-pools"] as const;
const ONE_TIME_TTL = 10 * MINUTE;

const BY_NAME = [{ kind: "text", of: (it: { readonly Name: string }) => it.Name }] as const;
const BY_ID = [{ kind: "text", of: (it: { readonly ID: string }) => it.ID }] as const;
const POLICIES: Listing<AclPolicy> = { subject: { message: "AclPolicy" }, order: BY_NAME };
const ROLES: Listing<AclRole> = { subject: { message: "AclRole" }, order: BY_ID };
const AUTH_METHODS: Listing<AclAuthMethod> = { subject: { message: "AclAuthMethod" }, order: BY_NAME };
const BINDING_RULES: Listing<AclBindingRule> = { subject: { message: "AclBindingRule" }, order: BY_ID };
const TOKENS: Listing<AclToken> = {
  subject: { message: "AclTokenListStub" },
  order: [{ kind: "text", of: (it) => it.AccessorID }],
};

/** Access control of this region: its local tokens, and what all regions share. */
export function createAcl(parts: AclParts): Service<AclDefinition> {
  const { reader, writer, callers, clock, random, config, region, route } = parts;
  const authoritative = config.authoritativeRegion;
  const { acl } = reader.view;
  const callerOf = (query: QueryOptions | undefined): Caller => callers.of(query?.AuthToken ?? "");
  const elsewhere = () => (authoritative === region ? undefined : route(authoritative).acl);

  function read<T>(
    query: QueryOptions | undefined,
    call: Call,
    find: (view: StateView["acl"]) => T,
    changedAt: (view: StateView) => number = ({ indexes }) => indexes.changedAt("acl"),
  ): Promise<Answer<T>> {
    return reader.read(query, call, { kind: "table", id: "acl" }, (view) => {
      const index = changedAt(view);
      return { changedAt: index, index, value: find(view.acl) };
    });
  }

  const catchUp = (call: Call) => read(undefined, call, () => undefined);

  /** All of a kind that the caller may know, filtered and paged. Its index is the kind's own, as in the API. */
  async function list<T extends { readonly ModifyIndex: number }>(
    query: QueryOptions | undefined,
    call: Call,
    listing: Listing<T>,
    all: (view: StateView["acl"]) => ReadonlyMap<string, T>,
    isShown: (item: T) => boolean = () => true,
  ) {
    const page = createPager(query, listing);
    const find = (view: StateView["acl"]) => page([...all(view).values()].filter(isShown));
    const { value, meta } = await read(query, call, find, (view) => {
      let index = view.indexes.deletedAt("acl");
      for (const { ModifyIndex } of all(view.acl).values()) index = Math.max(index, ModifyIndex);
      return index;
    });
    return { items: value.items, Meta: { ...meta, NextToken: value.next } };
  }

  const completeParts = (): CompleteParts => ({
    acl,
    lifetimes: config,
    now: clock.wallNs(),
    id: () => random.id(),
  });

  /**
   * Outcomes hold secrets, and a request that is repeated is given the first one's. So the same request ID from
   * another caller, or for another purpose, counts as a key that is reused.
   */
  function change(
    purpose: string,
    write: WriteOptions | undefined,
    call: Call,
    fields: Partial<ChangeAcl>,
  ): Promise<Outcome> {
    const accessor = acl.tokenOfSecret.get(write?.AuthToken ?? "")?.AccessorID ?? "";
    const options = write && { ...write, Fingerprint: `${purpose} ${accessor} ${write.Fingerprint}` };
    return writer.write(options, call, { $case: "ChangeAcl", value: { ...ChangeAcl.create(), ...fields } });
  }

  const give: LoginParts["give"] = async (token, Write, call) => {
    const Put = completeObjects(AclObjects.create({ Tokens: [token] }), completeParts());
    const { AclWritten, Index } = await change("login", Write, call, { Put });
    const [made] = AclWritten?.Tokens ?? [];
    return { Token: made && withRoleNames(made, reader.view), Meta: written(Index) };
  };

  return {
    ...createLogins({ acl, keyring: parts.keyring, clock, give, elsewhere }),
    ...createAclReplication({ config, region, view: reader.view, route }, writer, catchUp),

    async bootstrap({ Write, BootstrapSecret }, call) {
      if (BootstrapSecret !== "" && !VALID_ID.test(BootstrapSecret))
        throw new SteppeError("invalid", "invalid acl token");
      const other = elsewhere();
      if (other !== undefined) return await other.bootstrap({ Write, BootstrapSecret }, call);
      const resetIndex = await parts.resetIndex();
      await catchUp(call);
      const others = parts.regions().flatMap((it) => (it === region ? [] : route(it)));
      const { replicationToken } = config;
      await checkFirstBootstrap(acl, { replicationToken, others }, { secret: BootstrapSecret, resetIndex }, call);
      const first = {
        ...FIRST_TOKEN,
        AccessorID: random.id(),
        SecretID: BootstrapSecret || random.id(),
        CreateTime: clock.wallNs(),
      };
      const { AclWritten, Index } = await change("bootstrap", Write, call, {
        Put: AclObjects.create({ Tokens: [first] }),
        Bootstrap: true,
        ResetIndex: resetIndex,
      });
      return { Token: AclWritten?.Tokens[0], Meta: written(Index) };
    },

    async listPolicies({ Query }, call) {
      const { access, policies } = callerOf(Query);
      const isShown = ({ Name }: AclPolicy) =>
        (access.isManagement || policies.includes(Name)) && Name.startsWith(Query?.Prefix ?? "");
      const { items, Meta } = await list(Query, call, POLICIES, (view) => view.policies, isShown);
      return { Policies: items, Meta };
    },

    async getPolicy({ Query, ID }, call) {
      const { access, policies } = callerOf(Query);
      if (!access.isManagement && !policies.includes(ID) && ID !== "anonymous") throw denied();
      const { value, meta } = await read(Query, call, (view) => view.policies.get(ID));
      return { Policy: value, Meta: meta };
    },

    async ownPolicies({ Query }, call) {
      const { policies } = callerOf(Query);
      const { value, meta } = await read(Query, call, (view) => policies.flatMap((it) => view.policies.get(it) ?? []));
      return { Policies: value, Meta: meta };
    },

    async listTokens({ Query, GlobalOnly }, call) {
      const isShown = (it: AclToken) => (it.Global || !GlobalOnly) && it.AccessorID.startsWith(Query?.Prefix ?? "");
      const { items, Meta } = await list(Query, call, TOKENS, (view) => view.tokens, isShown);
      return { Tokens: items.map((it) => AclTokenListStub.fromPartial(withRoleNames(it, reader.view))), Meta };
    },

    async getToken({ Query, ID }, call) {
      const { access, token } = callerOf(Query);
      if (!access.isManagement && token?.AccessorID !== ID) throw denied();
      const { value, meta } = await read(Query, call, (view) => view.tokens.get(ID));
      return { Token: value && withRoleNames(value, reader.view), Meta: meta };
    },

    async ownToken({ Query }, call) {
      const { token = ANONYMOUS } = callerOf(Query);
      const { meta } = await read(Query, call, () => undefined);
      return { Token: withRoleNames(token, reader.view), Meta: meta };
    },

    async listRoles({ Query }, call) {
      const { access, token } = callerOf(Query);
      const own = new Set(token?.Roles.map(({ ID }) => ID));
      const isShown = ({ ID }: AclRole) => (access.isManagement || own.has(ID)) && ID.startsWith(Query?.Prefix ?? "");
      const { items, Meta } = await list(Query, call, ROLES, (view) => view.roles, isShown);
      return { Roles: items, Meta };
    },

    async getRole({ Query, ID: id, ByName }, call) {
      const { access, token } = callerOf(Query);
      const { value, meta } = await read(Query, call, (view) =>
        ByName ? [...view.roles.values()].find(({ Name }) => Name === id) : view.roles.get(id),
      );
      if (!access.isManagement && !token?.Roles.some(({ ID }) => ID === value?.ID)) throw denied();
      return { Role: value, Meta: meta };
    },

    async listAuthMethods({ Query }, call) {
      const { items, Meta } = await list(Query, call, AUTH_METHODS, (view) => view.authMethods);
      return { AuthMethods: items, Meta };
    },

    async getAuthMethod({ Query, ID }, call) {
      const { value, meta } = await read(Query, call, (view) => view.authMethods.get(ID));
      return { AuthMethod: value && shownAuthMethod(value), Meta: meta };
    },

    async listBindingRules({ Query }, call) {
      const { items, Meta } = await list(Query, call, BINDING_RULES, (view) => view.bindingRules);
      return { BindingRules: items, Meta };
    },

    async getBindingRule({ Query, ID }, call) {
      const { value, meta } = await read(Query, call, (view) => view.bindingRules.get(ID));
      return { BindingRule: value, Meta: meta };
    },

    async write({ Write, Put = AclObjects.create(), Remove = AclNames.create() }, call) {
      // Whether a token is global decides where it is deleted.
      if (Remove.Tokens.some((it) => !acl.tokens.has(it))) await catchUp(call);
      const other = isShared({ Put, Remove }, reader.view) ? elsewhere() : undefined;
      if (other !== undefined) return await other.write({ Write, Put, Remove }, call);
      const fields = { Put: completeObjects(Put, completeParts()), Remove: { ...Remove, Revisions: [] } };
      const { AclWritten, Index } = await change("write", Write, call, fields);
      const Tokens = AclWritten?.Tokens.map((it) => withRoleNames(it, reader.view)) ?? [];
      return { Written: AclWritten && { ...AclWritten, Tokens }, Index };
    },

    async createOneTimeToken({ Write }, call) {
      const { token } = callers.of(Write?.AuthToken ?? "");
      if (token === undefined) throw denied();
      const OneTimeToken = {
        OneTimeSecretID: random.id(),
        AccessorID: token.AccessorID,
        ExpiresAt: clock.wallNs() + ONE_TIME_TTL,
        CreateIndex: 0,
        ModifyIndex: 0,
      };
      const Put = AclObjects.create({ OneTimeTokens: [OneTimeToken] });
      const { AclWritten, Index } = await change("one-time", Write, call, { Put });
      return { OneTimeToken: AclWritten?.OneTimeTokens[0], Index };
    },

    async exchangeOneTimeToken({ Write, OneTimeSecretID }, call) {
      // Another server may have made it a moment ago.
      const { value: found } = await read(undefined, call, (view) => view.oneTimeTokens.get(OneTimeSecretID));
      const Remove = AclNames.create({ OneTimeTokens: [OneTimeSecretID] });
      const { Index } = await change("exchange", Write, call, { Remove });
      const token = acl.tokens.get(found?.AccessorID ?? "");
      if (token === undefined) throw denied();
      return { Token: withRoleNames(token, reader.view), Meta: written(Index) };
    },

    async shared({ Query }, call) {
      const keys = SHARED_TABLES.map((id) => ({ kind: "table", id }) as const);
      const { value, meta } = await reader.read(Query, call, keys, (view) => {
        const index = Math.max(...SHARED_TABLES.map((table) => view.indexes.changedAt(table)));
        return { changedAt: index, index, value: sharedOf(view) };
      });
      return { ...value, Meta: meta };
    },
  };
}

function sharedOf({ acl, namespaces, nodePools }: StateView): Omit<AclSharedResponse, "Meta"> {
  const Objects = {
    Policies: [...acl.policies.values()],
    Tokens: [...acl.tokens.values()].filter(({ Global }) => Global),
    Roles: [...acl.roles.values()],
    AuthMethods: [...acl.authMethods.values()],
    BindingRules: [...acl.bindingRules.values()],
    OneTimeTokens: [],
    Revisions: [...acl.revisions.values()],
  };
  return { Objects, Namespaces: [...namespaces.byName.values()], NodePools: [...nodePools.byName.values()] };
}

function withRoleNames(token: AclToken, { acl }: StateView): AclToken {
  const Roles = token.Roles.flatMap(({ ID }) => {
    const role = acl.roles.get(ID);
    return role === undefined ? [] : [{ ID, Name: role.Name }];
  });
  return { ...token, Roles };
}

function written(Index: number) {
  return { Index, LastContact: 0, KnownLeader: true, NextToken: "", Regions: undefined };
}

const BLANK_TOKEN: AclToken = {
  AccessorID: "",
  SecretID: "",
  Name: "",
  Type: "client",
  Policies: [],
  Roles: [],
  Global: false,
  Hash: new Uint8Array(0),
  CreateTime: 0,
  ExpirationTime: undefined,
  ExpirationTTL: "",
  CreateIndex: 0,
  ModifyIndex: 0,
};

const FIRST_TOKEN: AclToken = { ...BLANK_TOKEN, Name: "Bootstrap Token", Type: "management", Global: true };

/** What a request without a token counts as. */
const ANONYMOUS: AclToken = {
  ...BLANK_TOKEN,
  AccessorID: "anonymous",
  Name: "Anonymous Token",
  Policies: ["anonymous"],
};
