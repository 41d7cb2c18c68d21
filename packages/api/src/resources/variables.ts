import { type Access, variableName } from "@steppe/access";
import { type Call, orderBy, SteppeError } from "@steppe/model";
import {
  Variable,
  VariableLock,
  type VariableLockRequest,
  type VariableWriteRequest,
  type VariableWriteResponse,
} from "@steppe/proto";
import { foundAt, inNamespace, namespaceOf, type VariableCipher } from "@steppe/server";
import { variableKey } from "@steppe/state";
import { anybody } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import type { Reply } from "../http/binding.ts";
import type { HttpReply } from "../http/exchange.ts";
import { hasParam, type Params } from "../http/params.ts";
import { indexHeader, one, rows } from "../http/replies.ts";
import { orNull, type Returns } from "../http/shape.ts";
import { VARIABLES } from "../lists/orders.ts";
import { variableStub } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";
import { checkLock, checkNamespace, checkPath, checkSize, checkVariable } from "../variables/checks.ts";
import { cipherOf, isKeyMissing } from "../variables/cipher.ts";
import { VARIABLE, VARIABLE_METADATA, variableJson, variableOf } from "../variables/json.ts";
import { checkLockLeavesItems, isLocal, prepareReplication, withRegions } from "../variables/regions.ts";

/** Nomad's documented defaults for a lock, in nanoseconds. */
const LOCK_TTL = 15e9;
const LOCK_DELAY = 15e9;

const missingId = "missing variable path";
const IF_UNCHANGED =
  "Check-and-set: write only if the current ModifyIndex equals this value; otherwise return 409 with the stored variable.";
const CAS = {
  CheckIndex: ["cas", ({ cas = "" }: Params) => cas !== "", IF_UNCHANGED],
  ModifyIndex: ["cas", ({ cas = "" }: Params) => casOf(cas), IF_UNCHANGED],
} as const;

const CONFLICT: Returns["failures"] = {
  409: ["The variable has changed, or is locked. The body is the stored variable, if there is one.", orNull(VARIABLE)],
};
const WRITTEN: Reply<VariableWriteResponse> = { returns: { json: VARIABLE, failures: CONFLICT }, write: writeReply };

export const variables: Methods<"variables"> = {
  get: {
    kind: "read",
    summary: "Read a variable",
    access: (access, { Query, Path }) => access.require("variables", variableName(namespaceOf(Query), Path), "read"),
    merged: false,
    // Another region's read replica cannot serve this: the items are encrypted with keys that only their region has.
    fromReplica: false,
    http: {
      route: "GET /v1/var/{id}",
      id: "Path",
      missingId,
      reply: one("Variable", "variable not found", VARIABLE, variableJson),
    },
    async handle({ Path }, call, region) {
      const { stored, Meta } = await call.read({ kind: "variable", id: variableKey(call.namespace, Path) }, (view) => {
        const stored = view.variables.get(call.namespace, Path);
        return foundAt(view, "variables", stored?.ModifyIndex, { stored });
      });
      // Without access control, every caller is an operator, and needs the lock ID to release a lock by force.
      const Lock = region.config.acl.enabled ? stored && shownLock(stored, call) : stored?.Lock;
      return { Variable: stored && { ...(await cipherOf(region).opened(stored)), Lock }, Meta };
    },
  },

  list: {
    kind: "list",
    summary: "List variables",
    access: anybody,
    rows: "Variables",
    // A filter sees only metadata, because permission to list is not permission to read the items.
    paging: { filter: () => ({ message: "VariableMetadata", isEmbedded: true }), order: orderBy("Namespace", "Path") },
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/vars",
      reply: rows("Variables", VARIABLE_METADATA, variableJson),
    },
    handle: (_, call) =>
      call.listTable("variables", (view, page) => {
        const wanted = inNamespace(call.query, {});
        const where = (it: Variable) => wanted(it.Namespace) && isAllowed(call, it, "list");
        return page(VARIABLES.withPrefix(view, call.namespace, call.query.Prefix), { where, row: variableStub });
      }),
  },

  write: {
    kind: "write",
    summary: "Create or update a variable",
    access: (access, request) => mayChange(access, request, request.Delete ? "destroy" : "write"),
    queueable: false,
    authoritative: false,
    isOptimistic: ({ Write, Variable: given }, view) =>
      given !== undefined && isLocal({ ...given, Namespace: given.Namespace || namespaceOf(Write) }, view),
    http: [
      {
        route: "PUT|POST /v1/var/{id}",
        missingId,
        params: CAS,
        body: VARIABLE,
        async request(http) {
          const given = await variableOf(http);
          if (Object.keys(given.Items).length > 0) return { Variable: { ...given, Path: http.id } };
          throw new SteppeError("invalid", "variable missing required Items object");
        },
        reply: WRITTEN,
      },
      {
        route: "DELETE /v1/var/{id}",
        name: "variables.delete",
        summary: "Delete a variable",
        missingId,
        params: CAS,
        request: ({ id }) => ({ Variable: Variable.create({ Path: id }), Delete: true }),
        reply: {
          returns: { status: 204, failures: CONFLICT },
          write: (response) => (response.Conflict ? writeReply(response) : { status: 204, body: "" }),
        },
      },
    ],
    async handle({ Variable: given, Delete, CheckIndex, ModifyIndex }, call, region) {
      const cipher = cipherOf(region);
      if (given === undefined) throw new SteppeError("invalid", "variable must be specified");
      const variable = withRegions({ ...given, Sealed: undefined, Namespace: given.Namespace || call.namespace });
      if (!Delete) checkVariable(variable);
      else checkPath(variable.Path);
      const { fields, replicate } = await prepareReplication(variable, { Delete, CheckIndex }, call, region);
      const value = { Variable: await logged(cipher, variable, !Delete, call), Delete, CheckIndex, ModifyIndex };
      const { Index, Conflict } = await call.write("WriteVariable", { ...value, ...fields });
      const stored = call.view.variables.get(variable.Namespace, variable.Path);
      if (Conflict)
        return { Variable: (await found(cipher, stored, call)) ?? { ...variable, Items: {} }, Conflict, Index };
      // A later write may already have changed `stored`, so return this write's own items and index.
      const { CreateIndex, CreateTime, ModifyTime } = stored ?? variable;
      const now = { CreateIndex, CreateTime, ModifyTime, ModifyIndex: Index, Lock: stored?.Lock };
      await replicate();
      return { Variable: { ...variable, ...now, Regions: stored?.Regions ?? [] }, Conflict, Index };
    },
  },

  lock: {
    kind: "write",
    summary: "Acquire, renew or release a variable's lock",
    access: (access, request) => mayChange(access, request, "write"),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/var/{id}",
      overrides: (params) => lockOperations(params).length > 0,
      otherParams: {
        "lock-acquire": ["flag", "Acquire the lock."],
        "lock-renew": ["flag", "Renew the lock."],
        "lock-release": ["flag", "Release the lock."],
      },
      missingId,
      params: CAS,
      async request(http) {
        const asked = lockOperations(http.params);
        if (asked.length > 1) throw new SteppeError("invalid", "multiple lock operations");
        return { Variable: { ...(await variableOf(http)), Path: http.id }, Operation: asked[0] ?? "" };
      },
      reply: WRITTEN,
    },
    async handle({ Variable: given, Operation, CheckIndex, ModifyIndex }, call, region) {
      const cipher = cipherOf(region);
      const asked = given?.Lock ?? (Operation === "acquire" ? VariableLock.create() : undefined);
      if (given === undefined || asked === undefined) throw new SteppeError("invalid", "missing lock information");
      const Lock = { ...asked, TTL: asked.TTL || LOCK_TTL, LockDelay: asked.LockDelay || LOCK_DELAY };
      const named = withRegions({ ...given, Sealed: undefined, Lock, Namespace: given.Namespace || call.namespace });
      const variable = { ...named, Regions: [], RegionsItem: "" };
      checkPath(variable.Path);
      checkNamespace(variable);
      checkSize(variable);
      if (Operation === "acquire") checkLock(Lock);
      else if (Lock.ID === "") throw new SteppeError("invalid", "missing lock ID");
      if (Operation === "release" && Object.keys(given.Items).length > 0)
        throw new SteppeError("invalid", "lock release operation doesn't take variable items");
      if (Operation === "acquire") await checkLockLeavesItems(named, call, region);
      const value = {
        Variable: await logged(cipher, variable, Operation === "acquire", call),
        Operation,
        CheckIndex,
        ModifyIndex,
      };
      const { Index, Conflict } = await call.write("LockVariable", value).catch((error: unknown) => {
        // Report the renewal of an expired lock as a conflict: only then does Nomad's Go client treat the lock as lost.
        const isLost = Operation === "renew" && error instanceof SteppeError && error.code === "invalid";
        if (!isLost) throw error;
        return { Index: call.view.index, Conflict: true };
      });
      const stored = call.view.variables.get(variable.Namespace, variable.Path);
      if (Conflict || stored === undefined) return { Variable: await found(cipher, stored, call), Conflict, Index };
      if (Operation === "release") return { Variable: { ...stored, Items: {}, Sealed: undefined }, Conflict, Index };
      const shown = isAllowed(call, stored, "read")
        ? await openedOrEmpty(cipher, stored)
        : { ...stored, Items: variable.Items, Sealed: undefined };
      return { Variable: shown, Conflict, Index };
    },
  },
};

function mayChange(access: Access, request: VariableWriteRequest | VariableLockRequest, capability: string): undefined {
  const { Namespace, Path = "" } = request.Variable ?? {};
  access.require("variables", variableName(Namespace || namespaceOf(request.Write), Path), capability);
}

function isAllowed(call: ReadCall, { Namespace, Path }: Variable, capability: string): boolean {
  return call.allows("variables", variableName(Namespace, Path), capability);
}

/**
 * Encrypts the variable for the log. A command that stores no items, such as a delete or a lock renewal, carries none,
 * and so works without a key.
 */
async function logged(
  cipher: VariableCipher,
  variable: Variable,
  storesItems: boolean,
  call: ReadCall,
): Promise<Variable> {
  return storesItems ? await cipher.sealed(variable, call.signal) : { ...variable, Items: {} };
}

/**
 * Decrypts the variable for the response to a write. Omits the items if their key is lost: the writer still needs its
 * lock ID or, after a conflict, the variable's current index.
 */
async function openedOrEmpty(cipher: VariableCipher, stored: Variable): Promise<Variable> {
  try {
    return await cipher.opened(stored);
  } catch (error) {
    if (!isKeyMissing(error)) throw error;
    return { ...stored, Items: {}, Sealed: undefined };
  }
}

/** The stored variable for a conflict response. Includes items only if it is unlocked and the caller may read it. */
async function found(
  cipher: VariableCipher,
  stored: Variable | undefined,
  call: ReadCall,
): Promise<Variable | undefined> {
  if (stored === undefined) return undefined;
  if (stored.Lock === undefined && isAllowed(call, stored, "read")) return await openedOrEmpty(cipher, stored);
  return { ...stored, Items: {}, Sealed: undefined, Lock: shownLock(stored, call) };
}

/** Hides the lock ID from all but management tokens, because anyone who knows the ID can release the lock. */
function shownLock({ Lock }: Variable, { access }: Call): VariableLock | undefined {
  return Lock === undefined || access?.isManagement ? Lock : { ...Lock, ID: "" };
}

function writeReply({ Variable: now, Conflict }: VariableWriteResponse): HttpReply {
  const body = now === undefined ? "null" : variableJson(now);
  return Conflict ? { status: 409, headers: indexHeader(now?.ModifyIndex ?? 0), body } : { body };
}

function casOf(text: string): number {
  if (text === "") return 0;
  if (/^\d+$/.test(text) && Number(text) < 2 ** 64) return Number(text);
  const cause = `strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("invalid", `can not parse cas: ${cause}`);
}

function lockOperations(params: Params): string[] {
  return ["acquire", "renew", "release"].filter((it) => hasParam(params, `lock-${it}`));
}
