import { denied } from "@steppe/access";
import { checkBootstrap, isShared } from "@steppe/federation";
import { formatDuration, fromJson, MINUTE, own, SteppeError, toJson } from "@steppe/model";
import {
  AclNames,
  AclObjects,
  AclToken,
  type AclTokenResponse,
  type AclWriteRequest,
  type AclWriteResponse,
  ChangeAcl,
  type Outcome,
  QueryMeta,
} from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { completeObjects, VALID_ID } from "../access/complete.ts";
import { anybody, management } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import type { Binding } from "../http/binding.ts";
import { type Fields, stringField } from "../http/body.ts";
import { type HttpRequest, textReply } from "../http/exchange.ts";
import { messageName, noBody, returning } from "../http/replies.ts";
import type { ObjectShape } from "../http/shape.ts";
import { optionalBody, requiredBody, writeOptions } from "../http/target.ts";
import { tokenOf } from "../messages.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";
import { hasRevisionOf, hasTokenOf, untilReplicated } from "./acl-read-back.ts";
import { MISSING, POLICY, TOKEN_REPLY, withRoleNames } from "./acl-reads.ts";

const ONE_TIME_TTL = 10 * MINUTE;
const FIRST_TOKEN = AclToken.create({ Name: "Bootstrap Token", Type: "management", Global: true });
const NO_BOOTSTRAP =
  "this installation has no ACL bootstrap: run `steppe init` on one of its servers, which prints a `steppe login` command";

export const aclWrites = {
  bootstrap: {
    kind: "write",
    summary: "Create the first management token",
    access: anybody,
    queueable: false,
    authoritative: {
      when: (_, { joined }) => joined === undefined,
      async readBack(_, call, response, region) {
        // Replication needs a valid token. And this call must not fail, as nothing else reveals the new secret.
        const { replicationToken } = region.config.acl;
        if (replicationToken === response.Token?.SecretID || region.view.acl.tokenOfSecret.has(replicationToken))
          await untilReplicated(hasTokenOf(response), call, region).catch(() => undefined);
      },
    },
    http: {
      route: "PUT|POST /v1/acl/bootstrap",
      body: { name: "AclBootstrapRequest", of: "AclBootstrapRequest", only: ["BootstrapSecret"] },
      request: async (http) => ({
        BootstrapSecret: stringField("ACLTokenBootstrapRequest", await optionalBody(http), "BootstrapSecret"),
        NeedsSecret: http.isStranger(),
        // Ignore the caller's token, which may be left over from an earlier cluster.
        Write: { ...writeOptions(http), AuthToken: "" },
      }),
      reply: TOKEN_REPLY,
    },
    async handle({ BootstrapSecret: secret, NeedsSecret: needsSecret = false }, call, region) {
      const { config, view, random, clock } = region;
      if (region.joined !== undefined) throw new SteppeError("invalid", NO_BOOTSTRAP);
      if (secret !== "" && !VALID_ID.test(secret)) throw new SteppeError("invalid", "invalid acl token");
      const resetIndex = await region.resetIndex();
      const others = region.regions.reachable().flatMap((it) => (it === config.region ? [] : region.forward(it)));
      await checkBootstrap(view.acl, { ...config.acl, others }, { secret, needsSecret, resetIndex }, call);
      const ids = { AccessorID: random.id(), SecretID: secret || random.id() };
      const Put = AclObjects.create({ Tokens: [{ ...FIRST_TOKEN, ...ids, CreateTime: clock.wallNs() }] });
      const { AclWritten, Index } = await change("bootstrap", call, { Put, Bootstrap: true, ResetIndex: resetIndex });
      return tokenResponse(AclWritten?.Tokens[0], Index, view);
    },
  },

  write: {
    kind: "write",
    summary: "Create, update or delete ACL objects",
    access: management,
    queueable: false,
    authoritative: {
      when: (request, { view }) => isShared(request, view),
      readBack: (_, call, response, region) => untilReplicated(hasRevisionOf(response), call, region),
    },
    http: [
      ...bindings("policy", "Policies", POLICY, ["Name", "policy name"]),
      ...bindings("token", "Tokens", "AclToken", ["AccessorID", "token accessor"], "ExpirationTTL"),
      ...bindings("role", "Roles", "AclRole", ["ID", "role ID"]),
      ...bindings("auth-method", "AuthMethods", "AclAuthMethod", ["Name", "auth-method name"], "MaxTokenTTL"),
      ...bindings("binding-rule", "BindingRules", "AclBindingRule", ["ID", "binding rule ID"]),
    ],
    async handle({ Put = AclObjects.create(), Remove = AclNames.create() }, call, region) {
      const changes = { Put: completed(Put, region), Remove: { ...Remove, Revisions: [] } };
      const { AclWritten, Index } = await change("write", call, changes);
      const Tokens = AclWritten?.Tokens.map((it) => withRoleNames(it, call.view)) ?? [];
      return { Written: AclWritten && { ...AclWritten, Tokens }, Index };
    },
  },

  createOneTimeToken: {
    kind: "write",
    summary: "Create a one-time token for the caller's token",
    access: anybody,
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/acl/token/onetime",
      reply: returning(
        { fields: { OneTimeToken: ["OneTimeToken"] } },
        ({ OneTimeToken }) => `{"OneTimeToken":${toJson("OneTimeToken", OneTimeToken ?? {})}}`,
      ),
    },
    async handle(request, call, { callers, random, clock }) {
      const { AccessorID } = callers.of(tokenOf(request)).token ?? {};
      if (AccessorID === undefined) throw denied();
      const OneTimeTokens = [{ OneTimeSecretID: random.id(), AccessorID, ExpiresAt: clock.wallNs() + ONE_TIME_TTL }];
      const { AclWritten, Index } = await change("one-time", call, { Put: AclObjects.create({ OneTimeTokens }) });
      return { OneTimeToken: AclWritten?.OneTimeTokens[0], Index };
    },
  },

  exchangeOneTimeToken: {
    kind: "write",
    summary: "Exchange a one-time token for its ACL token",
    access: anybody,
    queueable: false,
    authoritative: false,
    // The stored outcome does not say whose one-time token it was.
    isUnrepeatable: true,
    http: {
      route: "PUT|POST /v1/acl/token/onetime/exchange",
      body: { only: ["OneTimeSecretID"], needs: ["OneTimeSecretID"] },
      request: async (http) => ({
        OneTimeSecretID: stringField("OneTimeTokenExchangeRequest", await requiredBody(http), "OneTimeSecretID"),
      }),
      reply: returning(
        { fields: { Token: ["AclToken"] } },
        ({ Token }) => `{"Token":${toJson("AclToken", Token ?? {})}}`,
      ),
    },
    async handle({ OneTimeSecretID }, call, { view }) {
      const found = view.acl.oneTimeTokens.get(OneTimeSecretID);
      const Remove = AclNames.create({ OneTimeTokens: [OneTimeSecretID] });
      const { Index } = await change("exchange", call, { Remove });
      const token = view.acl.tokens.get(found?.AccessorID ?? "");
      if (token === undefined) throw denied();
      return tokenResponse(token, Index, view);
    },
  },
} satisfies Partial<Methods<"acl">>;

/** Creates the token of a login; its secret is in the response. */
export async function issueToken(token: AclToken, call: WriteCall, region: Region): Promise<AclTokenResponse> {
  const Put = completed(AclObjects.create({ Tokens: [token] }), region);
  const { AclWritten, Index } = await change("login", call, { Put });
  return tokenResponse(AclWritten?.Tokens[0], Index, call.view);
}

function completed(objects: AclObjects, { view: { acl }, config, clock, random }: Region): AclObjects {
  return completeObjects(objects, { acl, lifetimes: config.acl, now: clock.wallNs(), id: () => random.id() });
}

/**
 * Writes ACL changes, adding the caller and purpose to the fingerprint: the hash of the request that a retry must
 * match. The results of ACL writes hold secrets, and a retry gets the stored result of the first attempt, so the same
 * request ID from another caller or for another purpose must count as a reused idempotency key.
 */
function change(purpose: string, call: WriteCall, changes: Partial<ChangeAcl>): Promise<Outcome> {
  const { options, view } = call;
  const accessor = view.acl.tokenOfSecret.get(options?.AuthToken ?? "")?.AccessorID ?? "";
  const bound = options && { ...options, Fingerprint: `${purpose} ${accessor} ${options.Fingerprint}` };
  return call.write("ChangeAcl", { ...ChangeAcl.create(), ...changes }, bound);
}

function tokenResponse(token: AclToken | undefined, Index: number, view: StateView): AclTokenResponse {
  return { Token: token && withRoleNames(token, view), Meta: QueryMeta.create({ Index, KnownLeader: true }) };
}

/** The write and delete routes of one kind of ACL object. `duration` names a field given as text or nanoseconds. */
function bindings(
  noun: string,
  kind: keyof typeof MISSING,
  body: string | ObjectShape,
  [idField, idWords]: readonly [field: string, inErrors: string],
  duration = "",
): Binding<AclWriteRequest, AclWriteResponse>[] {
  const [path, missingId, message] = [`/v1/acl/${noun}`, MISSING[kind], messageName(body)];
  const type = message.replace("Acl", "");
  // A `SecretID` in the body belongs to the token being written, so it does not authenticate the caller.
  const request = async (http: HttpRequest) => {
    // A node agent leaves this to its server.
    if (!http.deps.isProxy && !http.deps.hasAcls()) throw new SteppeError("invalid", "ACL support disabled");
    const fields = await requiredBody(http);
    const time = own(fields, duration);
    const given = fromJson<Fields>(
      message,
      typeof time === "number" ? { ...fields, [duration]: formatDuration(time) } : fields,
    );
    if (http.id === "" || own(given, idField) === http.id) return { Put: AclObjects.create({ [kind]: [given] }) };
    throw new SteppeError("invalid", `ACL ${idWords} does not match request path`);
  };
  const put = { summary: `Create or update an ACL ${noun}`, body, request };
  const written = returning<AclWriteResponse>(message, ({ Written }) => {
    const object = Written?.[kind][0];
    return object ? toJson(message, object) : textReply(404, `ACL ${noun} not found`);
  });
  return [
    // A policy's name is always in the path, and Nomad returns no body for a policy write.
    ...(kind === "Policies"
      ? [{ ...put, route: `PUT|POST ${path}/{id}`, name: "acl.upsertPolicy", missingId, reply: noBody }]
      : [
          { ...put, route: `PUT|POST ${path}`, name: `acl.create${type}`, reply: written },
          { ...put, route: `PUT|POST ${path}/{id}`, name: `acl.update${type}`, reply: written },
        ]),
    {
      route: `DELETE ${path}/{id}`,
      name: `acl.delete${type}`,
      summary: `Delete an ACL ${noun}`,
      missingId,
      request: ({ id }) => ({ Remove: AclNames.create({ [kind]: [id] }) }),
      reply: noBody,
    },
  ];
}
