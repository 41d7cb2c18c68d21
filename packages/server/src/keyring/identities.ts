// Identities of tasks: JSON Web Tokens with Nomad's claims, signed by the region's active key.
import { createPublicKey, type KeyObject } from "node:crypto";
import { denied } from "@steppe/access";
import { type Clock, type Random, SteppeError } from "@steppe/model";
import { type Task, WorkloadIdentity } from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";
import { errors, type JWTHeaderParameters, type JWTPayload, jwtVerify, SignJWT } from "jose";
import { extraClaims } from "./extra-claims.ts";
import type { Keyring } from "./keyring.ts";

export interface IdentityDeps {
  readonly region: string;
  /** The `iss` claim; omitted from tokens if empty. */
  readonly issuer: string;
  /** Extra claims of identities for Vault. */
  readonly vaultClaims?: Readonly<Record<string, string>> | undefined;
  readonly view: StateView;
  readonly keyring: Keyring;
  readonly clock: Clock;
  readonly random: Random;
}

export interface SignedIdentity {
  readonly JWT: string;
  /** The token's lifetime in nanoseconds; 0 if it never expires. */
  readonly TTL: number;
}

/** The claims of an identity token that access control uses. */
export interface IdentityClaims {
  readonly allocId: string;
  readonly task: string;
  /** Unix nanoseconds. */
  readonly expires: number;
}

const ALGORITHM = "RS256";
/** The subject prefix of node introduction tokens, as in Nomad. */
const INTRODUCTION = "node-introduction";
/** The default identity, which every task has for calling its region's API. */
const DEFAULT = WorkloadIdentity.create({ Name: "default", Audience: ["nomadproject.io"] });

/** The node that an introduction token allows to join. */
export interface Introduction {
  /** The node's name; empty to allow any node in the pool. */
  readonly name: string;
  readonly pool: string;
}

export class Identities {
  readonly #deps: IdentityDeps;

  constructor(deps: IdentityDeps) {
    this.#deps = deps;
  }

  /** Signs a workload identity token for a task. Rejects with `no-quorum` while the region has no keys. */
  async sign(allocation: AllocationView, taskName: string, identityName: string): Promise<SignedIdentity> {
    const { Job: job, TaskGroup, Namespace } = allocation;
    const task = job.TaskGroups.find(({ Name }) => Name === TaskGroup)?.Tasks.find(({ Name }) => Name === taskName);
    if (task === undefined) throw new SteppeError("not-found", "task not found");
    const identity = identityOf(task, identityName);
    const jobId = job.ParentID || job.ID;
    const claims = {
      nomad_namespace: Namespace,
      nomad_job_id: jobId,
      nomad_allocation_id: allocation.ID,
      nomad_task: taskName,
      // Vault roles can be bound to the following claims.
      extra_claims: extraClaims(this.#deps.view, { allocation, task, identity }, this.#deps.vaultClaims),
      ...(task.Vault?.Role && { vault_role: task.Vault.Role }),
      ...(task.Vault?.Namespace && { vault_namespace: task.Vault.Namespace }),
    };
    const subject = [this.#deps.region, Namespace, jobId, TaskGroup, taskName, identity.Name];
    return { JWT: await this.#signed(claims, subject, identity.Audience, identity.TTL), TTL: identity.TTL };
  }

  /** Signs a node introduction token. Rejects with `no-quorum` while the region has no keys. */
  async introduce({ name, pool }: Introduction, ttl: number): Promise<string> {
    const claims = { nomad_node_pool: pool, nomad_node_name: name, steppe_index: this.#deps.view.index };
    const subject = [INTRODUCTION, this.#deps.region, pool, name, DEFAULT.Name];
    return await this.#signed(claims, subject, DEFAULT.Audience, ttl);
  }

  /**
   * Resolves with the log index at which the token was created, which unlike a time orders it against a purge. Rejects
   * with `permission-denied` unless the token is valid, and this region signed it for this node and pool.
   */
  async checkIntroduction(token: string, { name, pool }: Introduction): Promise<number> {
    if (token === "") throw denied("the node has no introduction token");
    const { sub = "", nomad_node_pool: ofPool, nomad_node_name: ofName, steppe_index } = await this.#verified(token);
    const isFor = sub.startsWith(`${INTRODUCTION}:`) && ofPool === pool && (ofName === "" || ofName === name);
    if (!isFor) throw denied("the introduction token is for a different node or node pool");
    return Number(steppe_index ?? 0);
  }

  async #signed(claims: JWTPayload, subject: readonly string[], audience: readonly string[], ttl: number) {
    const { issuer, keyring, clock, random } = this.#deps;
    const key = await keyring.active();
    const seconds = Math.floor(clock.wallNs() / 1e9);
    const token = new SignJWT(claims)
      .setProtectedHeader({ alg: ALGORITHM, kid: key.id, typ: "JWT" })
      .setSubject(subject.join(":"))
      .setAudience([...audience])
      .setIssuedAt(seconds)
      .setNotBefore(seconds)
      .setJti(random.id());
    if (issuer !== "") token.setIssuer(issuer);
    if (ttl > 0) token.setExpirationTime(seconds + Math.ceil(ttl / 1e9));
    return await token.sign(key.signing);
  }

  /** Returns the claims of a valid task token that this region signed. Otherwise rejects with `permission-denied`. */
  async check(token: string): Promise<IdentityClaims> {
    const { nomad_allocation_id: allocId = "", nomad_task: task = "", exp } = await this.#verified(token);
    return { allocId: String(allocId), task: String(task), expires: (exp ?? Number.POSITIVE_INFINITY) * 1e9 };
  }

  async #verified(token: string): Promise<JWTPayload> {
    const currentDate = new Date(this.#deps.clock.wallNs() / 1e6);
    const keyOf = (header: JWTHeaderParameters) => this.#publicKey(header.kid ?? "");
    try {
      return (await jwtVerify(token, keyOf, { algorithms: [ALGORITHM], currentDate })).payload;
    } catch (error) {
      if (error instanceof errors.JOSEError) throw denied(`invalid identity token: ${error.message}`);
      throw error;
    }
  }

  #publicKey(id: string): KeyObject {
    const key = this.#deps.view.rootKeys.get(id);
    if (key === undefined) throw denied("the identity token was not signed by a key of this region");
    return createPublicKey({ key: Buffer.from(key.PublicKey), format: "der", type: "spki" });
  }
}

function identityOf(task: Task, name: string): WorkloadIdentity {
  const found = task.Identities.find(({ Name }) => Name === name);
  if (name === DEFAULT.Name) return { ...DEFAULT, ExtraClaims: (found ?? task.Identity)?.ExtraClaims ?? [] };
  if (found === undefined) throw new SteppeError("not-found", "identity not found");
  return found;
}
