import { Access, denied, parseRules, type Rule } from "@steppe/access";
import {
  type BoundedCache,
  boundedCache,
  type Call,
  type Clock,
  heapBytes,
  type RegionServices,
  SteppeError,
} from "@steppe/model";
import { type AclToken, QueryOptions } from "@steppe/proto";
import type { Identities, IdentityClaims } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { Joined } from "../joined.ts";
import { isFor, ownRules, runningAllocation, type WorkloadCaller, workloadOfNode } from "./workloads.ts";

/** The name of the policy that applies to requests without a token, if such a policy exists. */
const ANONYMOUS = "anonymous";

export interface Caller {
  /** Undefined for an anonymous caller, a workload or a joined server. */
  readonly token: AclToken | undefined;
  /** Names of the policies that apply to the caller, directly or through a role. */
  readonly policies: readonly string[];
  readonly access: Access;
}

const SERVER: Caller = { token: undefined, policies: [], access: new Access(true, []) };

/** The limit per cache: over ten thousand identities, or a few thousand callers with ordinary policies. */
const CACHE_BYTES_MAX = 32 * 2 ** 20;

/**
 * How long a call that must work without a quorum waits to catch up with the log, so that it sees the current ACL
 * rules.
 */
export const TRY_CATCH_UP_MS = 1_000;

/** Recognizes a workload identity by the prefix of a JSON Web Token. */
function isIdentity(secret: string): boolean {
  return secret.startsWith("eyJ");
}

/** Resolves a secret to its caller and permissions. Results are cached until any ACL object changes. */
export class Callers {
  readonly #view: StateView;
  readonly #clock: Pick<Clock, "wallNs">;
  readonly #identities: Pick<Identities, "check"> | undefined;
  readonly #known: BoundedCache<Caller> = boundedCache(CACHE_BYTES_MAX, (it) => heapBytes([it, it.access.rules]));
  readonly #rules = new Map<string, readonly Rule[]>();
  /** The claims of verified identities, cached so that each signature is checked only once. */
  readonly #checked: BoundedCache<IdentityClaims> = boundedCache(CACHE_BYTES_MAX);
  readonly #joined: Joined | undefined;
  #index = 0;

  constructor(
    view: StateView,
    clock: Pick<Clock, "wallNs">,
    identities: Pick<Identities, "check"> | undefined,
    joined?: Joined,
  ) {
    this.#joined = joined;
    this.#view = view;
    this.#clock = clock;
    this.#identities = identities;
  }

  /** Grows when an ACL object or the roster changes, either of which can take a caller's permissions away. */
  get revision(): number {
    return this.#view.indexes.changedAt("acl") + (this.#joined?.machine.roster.sequence ?? 0);
  }

  /**
   * Resolves a secret to its caller. Unlike `of`, it also accepts a workload identity that is not yet in the cache,
   * after verifying that this region signed it.
   */
  async identify(secret: string): Promise<Caller> {
    if (isIdentity(secret) && !this.#checked.has(secret)) {
      const claims = await this.#identities?.check(secret);
      if (claims !== undefined) this.#checked.set(secret, claims);
    }
    return this.of(secret);
  }

  /** Throws `permission-denied` for an unknown or expired secret. */
  of(secret: string): Caller {
    if (secret === this.#joined?.secret.value) return SERVER;
    const workload = this.#workloadOf(secret);
    // The roster decides, and not the purge that follows: that needs a leader, and a restored snapshot undoes it.
    if (workload !== undefined && this.#joined?.machine.roster.machine(workload.allocation.NodeID)?.RemoveTime)
      throw denied("the allocation's machine was removed from the installation");
    const changed = this.#view.indexes.changedAt("acl");
    if (changed !== this.#index) {
      this.#known.clear();
      this.#rules.clear();
      this.#index = changed;
    }
    if (workload !== undefined) return this.#known.get(secret) ?? this.#lookAt(workload, secret);
    const caller = this.#known.get(secret) ?? this.#look(secret);
    const { ExpirationTime: expires = Number.POSITIVE_INFINITY } = caller.token ?? {};
    if (expires <= this.#clock.wallNs()) throw denied("ACL token expired");
    return caller;
  }

  #workloadOf(secret: string): WorkloadCaller | undefined {
    if (!isIdentity(secret)) return secret.startsWith("alloc:") ? workloadOfNode(this.#view, secret) : undefined;
    const claims = this.#checked.get(secret);
    if (claims === undefined || claims.expires <= this.#clock.wallNs()) throw denied("workload identity expired");
    return { allocation: runningAllocation(this.#view, claims.allocId, claims.task), task: claims.task, isNode: false };
  }

  #lookAt(workload: WorkloadCaller, secret: string): Caller {
    const { allocation, isNode } = workload;
    const all = [...this.#view.acl.policies.values()];
    const policies = all.filter((it) => isFor(it, workload)).map(({ Name }) => Name);
    const rules = [...ownRules(workload), ...policies.flatMap((name) => this.#rulesOf(name))];
    const previousAllocId = isNode ? allocation.PreviousAllocation : "";
    const access = new Access(false, rules, { workload: { allocId: allocation.ID, previousAllocId }, isLocal: true });
    const caller = { token: undefined, policies, access };
    this.#known.set(secret, caller);
    return caller;
  }

  #look(secret: string): Caller {
    const { acl } = this.#view;
    const token = secret === "" ? undefined : acl.tokenOfSecret.get(secret);
    if (secret !== "" && token === undefined) throw denied("ACL token not found");
    const ofRoles = token?.Roles.flatMap(({ ID }) => acl.roles.get(ID)?.Policies.map(({ Name }) => Name) ?? []) ?? [];
    const names = token === undefined ? [ANONYMOUS] : [...new Set([...token.Policies, ...ofRoles])];
    const policies = names.filter((name) => acl.policies.has(name));
    const access = new Access(
      token?.Type === "management",
      policies.flatMap((name) => this.#rulesOf(name)),
      { isLocal: token?.Global === false, accessorId: token?.AccessorID },
    );
    const caller = { token, policies, access };
    this.#known.set(secret, caller);
    return caller;
  }

  #rulesOf(name: string): readonly Rule[] {
    const known =
      this.#rules.get(name) ?? parseRules(this.#view.acl.policies.get(name)?.Rules ?? "", { strict: false });
    this.#rules.set(name, known);
    return known;
  }
}

/**
 * Fetches a token's permissions from the servers, because node agents store no policies. With `isWrite`, reads the
 * current rules. If that read fails for any reason but a denial, falls back to a stale read: the write may be meant to
 * restore a lost quorum.
 */
export async function accessOf(
  acl: RegionServices["acl"],
  token: string,
  call: Call,
  isWrite = false,
): Promise<Access> {
  if (!isWrite) return await readAccess(acl, QueryOptions.create({ AuthToken: token, AllowStale: true }), call);
  try {
    const brief = { signal: call.signal, timeoutMs: TRY_CATCH_UP_MS };
    return await readAccess(acl, QueryOptions.create({ AuthToken: token }), brief);
  } catch (error) {
    if (error instanceof SteppeError && error.code === "permission-denied") throw error;
    return await accessOf(acl, token, call);
  }
}

/** The token that a server without access control reports as every caller's own. */
export const ACLS_DISABLED = "acls-disabled";

/**
 * Asks a server whether it has access control on. With the `index` of an earlier answer, this is a
 * blocking query. It has an invalid token, so that a server with access control on rejects it instead of holding it.
 */
export async function askForAcls(
  acl: RegionServices["acl"],
  call: Call,
  index = 0,
): Promise<{ readonly areOn: boolean; readonly index: number }> {
  const Query = QueryOptions.create({
    AllowStale: true,
    MinQueryIndex: index,
    AuthToken: index === 0 ? "" : ACLS_DISABLED,
  });
  const { Token, Meta } = await acl.ownToken({ Query, GlobalOnly: false }, call);
  return { areOn: Token?.AccessorID !== ACLS_DISABLED, index: Meta?.Index ?? 0 };
}

async function readAccess(acl: RegionServices["acl"], Query: QueryOptions, call: Call): Promise<Access> {
  const [{ Token }, { Policies }] = await Promise.all([
    acl.ownToken({ Query, GlobalOnly: false }, call),
    acl.ownPolicies({ Query, GlobalOnly: false }, call),
  ]);
  const rules = Policies.flatMap(({ Rules }) => parseRules(Rules, { strict: false }));
  return new Access(Token?.Type === "management", rules);
}
