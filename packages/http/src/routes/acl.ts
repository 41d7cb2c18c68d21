import { parseObject, readOptions, requiredBody, stringField, writeOptions } from "@steppe/api";
import { formatDuration, fromJson, listToJson, own, SteppeError, setOwn, toJson } from "@steppe/model";
import {
  type AclAuthMethod,
  type AclBindingRule,
  AclNames,
  AclObjects,
  type AclPolicy,
  type AclRole,
  type AclToken,
  type QueryMeta,
  type QueryOptions,
  type WriteOptions,
} from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import type { RegionServices } from "../needs.ts";
import { fixed, type Handler, type Methods, put, type Resource } from "../resource.ts";
import { answerIndex } from "./write-reply.ts";

type AclService = RegionServices["acl"];

/** One kind of things that are listed, read, written and removed alike. */
interface Kind<T> {
  readonly message: string;
  /** As complaints call it. */
  readonly words: string;
  /** What a path names it by. */
  readonly name: keyof T & string;
  readonly missingName: string;
  readonly otherName: string;
  readonly objects: keyof AclObjects;
  /** Durations, which the API takes as text or as a number of nanoseconds. */
  readonly durations?: readonly string[];
  /** Of lists. */
  readonly stub: string;
  list(acl: AclService, Query: QueryOptions, exchange: HttpExchange): Promise<Listed>;
  get(acl: AclService, Query: QueryOptions, id: string, exchange: HttpExchange): Promise<Read<T>>;
}

interface Listed {
  readonly items: readonly object[];
  readonly Meta: QueryMeta | undefined;
}

interface Read<T> {
  readonly item: T | undefined;
  readonly Meta: QueryMeta | undefined;
}

const POLICY: Kind<AclPolicy> = {
  message: "AclPolicy",
  words: "ACL policy",
  name: "Name",
  missingName: "Missing Policy Name",
  otherName: "ACL policy name does not match request path",
  objects: "Policies",
  stub: "AclPolicyListStub",
  async list(acl, Query, exchange) {
    const { Policies: items, Meta } = await acl.listPolicies({ Query, GlobalOnly: false }, exchange);
    return { items, Meta };
  },
  async get(acl, Query, ID, exchange) {
    const { Policy: item, Meta } = await acl.getPolicy({ Query, ID, ByName: false }, exchange);
    return { item, Meta };
  },
};

const TOKEN: Kind<AclToken> = {
  message: "AclToken",
  words: "ACL token",
  name: "AccessorID",
  missingName: "Missing Token Accessor",
  otherName: "ACL token accessor does not match request path",
  objects: "Tokens",
  durations: ["ExpirationTTL"],
  stub: "AclTokenListStub",
  async list(acl, Query, exchange) {
    const GlobalOnly = exchange.params.global === "true";
    const { Tokens: items, Meta } = await acl.listTokens({ Query, GlobalOnly }, exchange);
    return { items, Meta };
  },
  async get(acl, Query, ID, exchange) {
    const { Token: item, Meta } = await acl.getToken({ Query, ID, ByName: false }, exchange);
    return { item, Meta };
  },
};

const ROLE: Kind<AclRole> = {
  message: "AclRole",
  words: "ACL role",
  name: "ID",
  missingName: "missing ACL role ID",
  otherName: "ACL role ID does not match request path",
  objects: "Roles",
  stub: "AclRole",
  async list(acl, Query, exchange) {
    const { Roles: items, Meta } = await acl.listRoles({ Query, GlobalOnly: false }, exchange);
    return { items, Meta };
  },
  async get(acl, Query, ID, exchange) {
    const { Role: item, Meta } = await acl.getRole({ Query, ID, ByName: false }, exchange);
    return { item, Meta };
  },
};

const AUTH_METHOD: Kind<AclAuthMethod> = {
  message: "AclAuthMethod",
  words: "ACL auth-method",
  name: "Name",
  missingName: "missing ACL auth-method name",
  otherName: "ACL auth-method name does not match request path",
  objects: "AuthMethods",
  durations: ["MaxTokenTTL"],
  stub: "AclAuthMethodListStub",
  async list(acl, Query, exchange) {
    const { AuthMethods: items, Meta } = await acl.listAuthMethods({ Query, GlobalOnly: false }, exchange);
    return { items, Meta };
  },
  async get(acl, Query, ID, exchange) {
    const { AuthMethod: item, Meta } = await acl.getAuthMethod({ Query, ID, ByName: false }, exchange);
    return { item, Meta };
  },
};

const BINDING_RULE: Kind<AclBindingRule> = {
  message: "AclBindingRule",
  words: "ACL binding rule",
  name: "ID",
  missingName: "missing ACL binding rule ID",
  otherName: "ACL binding rule ID does not match request path",
  objects: "BindingRules",
  stub: "AclBindingRuleListStub",
  async list(acl, Query, exchange) {
    const { BindingRules: items, Meta } = await acl.listBindingRules({ Query, GlobalOnly: false }, exchange);
    return { items, Meta };
  },
  async get(acl, Query, ID, exchange) {
    const { BindingRule: item, Meta } = await acl.getBindingRule({ Query, ID, ByName: false }, exchange);
    return { item, Meta };
  },
};

export const aclResources: readonly Resource[] = [
  fixed("/v1/acl/bootstrap", put(bootstrap)),
  fixed("/v1/acl/replication", { GET: replication }),
  fixed("/v1/acl/replication/resume", put(resumeReplication)),
  fixed("/v1/acl/policies", { GET: list(POLICY) }),
  fixed("/v1/acl/policy/self", { GET: ownPolicies }),
  below("/v1/acl/policy/", { GET: get(POLICY), ...put(writeSilently), DELETE: remove(POLICY) }),
  fixed("/v1/acl/tokens", { GET: list(TOKEN) }),
  fixed("/v1/acl/token/self", { GET: ownToken }),
  fixed("/v1/acl/token/onetime", put(createOneTimeToken)),
  fixed("/v1/acl/token/onetime/exchange", put(exchangeOneTimeToken)),
  ...writable("/v1/acl/token", TOKEN),
  fixed("/v1/acl/roles", { GET: list(ROLE) }),
  below("/v1/acl/role/name/", { GET: roleByName }),
  ...writable("/v1/acl/role", ROLE),
  fixed("/v1/acl/auth-methods", { GET: list(AUTH_METHOD) }),
  ...writable("/v1/acl/auth-method", AUTH_METHOD),
  fixed("/v1/acl/binding-rules", { GET: list(BINDING_RULE) }),
  ...writable("/v1/acl/binding-rule", BINDING_RULE),
];

function writable<T extends object>(path: string, kind: Kind<T>): Resource[] {
  return [
    fixed(path, put(write(kind))),
    below(`${path}/`, { GET: get(kind), ...put(write(kind)), DELETE: remove(kind) }),
  ];
}

function below(path: string, methods: Methods): Resource {
  return { path, suffixes: [{ suffix: "", methods }] };
}

function list<T>(kind: Kind<T>): Handler {
  return async (exchange) => {
    const Query = readOptions(exchange);
    const { items, Meta } = await kind.list(exchange.services(Query).acl, Query, exchange);
    exchange.meta(Meta);
    return exchange.list(kind.stub, items);
  };
}

function get<T extends object>(kind: Kind<T>): Handler {
  return async (exchange, id) => {
    if (id === "") throw new SteppeError("invalid", kind.missingName);
    const Query = readOptions(exchange);
    const { item, Meta } = await kind.get(exchange.services(Query).acl, Query, id, exchange);
    exchange.meta(Meta);
    return answer(exchange, kind, item);
  };
}

function answer<T extends object>(exchange: HttpExchange, { message, words }: Kind<T>, item: T | undefined) {
  if (item === undefined) throw new SteppeError("not-found", `${words} not found`);
  return exchange.json(toJson(message, item));
}

/** Answers with what was written: new things have their IDs, and tokens their secrets. */
function write<T extends object>(kind: Kind<T>): Handler {
  return async (exchange, id) => {
    const { item, index } = await written(exchange, kind, id);
    exchange.header("X-Nomad-Index", String(index));
    return answer(exchange, kind, item);
  };
}

/** The API tells nothing of a policy that was written. */
async function writeSilently(exchange: HttpExchange, id: string): Promise<void> {
  if (id === "") throw new SteppeError("invalid", POLICY.missingName);
  const { index } = await written(exchange, POLICY, id);
  return answerIndex(exchange, { Index: index });
}

async function written<T>(exchange: HttpExchange, kind: Kind<T>, id: string) {
  if (exchange.needs.access === undefined) throw new SteppeError("invalid", "ACL support disabled");
  const fields = { ...(await requiredBody(exchange)) };
  for (const name of kind.durations ?? []) {
    const value = own(fields, name);
    if (typeof value === "number") setOwn(fields, name, formatDuration(value));
  }
  const given = fromJson<T>(kind.message, fields);
  if (id !== "" && given[kind.name] !== id) throw new SteppeError("invalid", kind.otherName);
  const { acl, Write } = target(exchange);
  const Put = AclObjects.create({ [kind.objects]: [given] });
  const { Written, Index } = await acl.write({ Write, Put, Remove: undefined }, exchange);
  return { item: (Written?.[kind.objects] as T[] | undefined)?.[0], index: Index };
}

function remove<T>(kind: Kind<T>): Handler {
  return async (exchange, id) => {
    if (id === "") throw new SteppeError("invalid", kind.missingName);
    const { acl, Write } = target(exchange);
    const Remove = AclNames.create({ [kind.objects]: [id] });
    return answerIndex(exchange, await acl.write({ Write, Put: undefined, Remove }, exchange));
  };
}

/** The body's own secret says nothing of who asks: it is that of the token that is written. */
function target(exchange: HttpExchange): { readonly acl: AclService; readonly Write: WriteOptions } {
  const Write = writeOptions(exchange);
  return { acl: exchange.services(Write).acl, Write };
}

async function bootstrap(exchange: HttpExchange): Promise<void> {
  const body = await exchange.body();
  const fields = body.length === 0 ? {} : parseObject(body);
  const { acl, Write } = target(exchange);
  const BootstrapSecret = stringField("ACLTokenBootstrapRequest", fields, "BootstrapSecret");
  // Whoever asks may have a token of an earlier cluster at hand.
  const { Token, Meta } = await acl.bootstrap({ Write: { ...Write, AuthToken: "" }, BootstrapSecret }, exchange);
  exchange.header("X-Nomad-Index", String(Meta?.Index ?? 0));
  return answer(exchange, TOKEN, Token);
}

async function replication(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const status = await exchange.services(Query).acl.replication({ Query, GlobalOnly: false }, exchange);
  return exchange.json(toJson("AclReplicationStatus", status));
}

async function resumeReplication(exchange: HttpExchange): Promise<void> {
  const { acl, Write } = target(exchange);
  return exchange.json(toJson("AclReplicationStatus", await acl.resumeReplication({ Write }, exchange)));
}

async function ownPolicies(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Policies, Meta } = await exchange.services(Query).acl.ownPolicies({ Query, GlobalOnly: false }, exchange);
  exchange.meta(Meta);
  return exchange.json(listToJson(POLICY.stub, Policies));
}

async function ownToken(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Token, Meta } = await exchange.services(Query).acl.ownToken({ Query, GlobalOnly: false }, exchange);
  exchange.meta(Meta);
  return answer(exchange, TOKEN, Token);
}

async function roleByName(exchange: HttpExchange, name: string): Promise<void> {
  if (name === "") throw new SteppeError("invalid", "missing ACL role name");
  const Query = readOptions(exchange);
  const { Role, Meta } = await exchange.services(Query).acl.getRole({ Query, ID: name, ByName: true }, exchange);
  exchange.meta(Meta);
  return answer(exchange, ROLE, Role);
}

async function createOneTimeToken(exchange: HttpExchange): Promise<void> {
  const { acl, Write } = target(exchange);
  const { OneTimeToken, Index } = await acl.createOneTimeToken({ Write, OneTimeSecretID: "" }, exchange);
  exchange.header("X-Nomad-Index", String(Index));
  return exchange.json(`{"OneTimeToken":${toJson("OneTimeToken", OneTimeToken ?? {})}}`);
}

async function exchangeOneTimeToken(exchange: HttpExchange): Promise<void> {
  const fields = await requiredBody(exchange);
  const OneTimeSecretID = stringField("OneTimeTokenExchangeRequest", fields, "OneTimeSecretID");
  const { acl, Write } = target(exchange);
  const { Token, Meta } = await acl.exchangeOneTimeToken({ Write, OneTimeSecretID }, exchange);
  exchange.header("X-Nomad-Index", String(Meta?.Index ?? 0));
  return exchange.json(`{"Token":${toJson(TOKEN.message, Token ?? {})}}`);
}
