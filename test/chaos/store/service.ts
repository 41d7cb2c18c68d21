// Handles client requests. A write goes to the leader, and is acknowledged once this member has applied it.
// A read asks the leader for its commit, and waits until this member has applied that much.
import { randomBytes } from "node:crypto";
import type { Raft } from "./raft.ts";
import { type Command, State } from "./state.ts";
import { is } from "./variants.ts";

export interface Request {
  readonly model: "set" | "register" | "exclusive";
  readonly op: "read" | "write" | "cas";
  readonly value?: string;
  readonly expected?: string;
}

/** A reply in the format that a workload's long-lived client prints. */
export type Reply =
  | { readonly outcome: "ok"; readonly result?: unknown }
  | { readonly outcome: "failed" | "unknown"; readonly error: string };

const DEADLINE_MS = 1_000;
const RETRY_MS = 300;

const ok = (result?: unknown): Reply => ({ outcome: "ok", result });
const failed = (error: string): Reply => ({ outcome: "failed", error });

export class Service {
  readonly #raft: Raft;
  readonly #idPrefix: string;
  readonly #atStart = new State();
  #requests = 0;
  #roleQuestions = 0;
  #changed = Promise.withResolvers<void>();

  constructor(raft: Raft) {
    this.#raft = raft;
    this.#idPrefix = is("reused-request-ids") ? raft.name : randomBytes(6).toString("base64url");
    if (is("stale-after-restart")) for (const entry of raft.disk.log) this.#atStart.apply(entry);
  }

  /** Makes the waiting requests check their conditions again. Call it after each tick and message. */
  wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  /** Resolves with undefined if the client is to get no reply. */
  async handle(request: Request): Promise<Reply | undefined> {
    if (is("split-brain-timeouts") && request.model === "exclusive" && ++this.#roleQuestions % 3 === 0) return;
    if (!is("timing-out") || Math.random() >= 0.1) return await this.#serve(request);
    if (Math.random() < 0.5) await this.#serve(request);
    return undefined;
  }

  async #serve({ model, op, value = "", expected }: Request): Promise<Reply> {
    const { name, role, disk } = this.#raft;
    if (is("member-never-serves") && disk.isRestart && name === "ap") return failed("still recovering");
    if (model === "exclusive") return ok(this.#claimsRole());
    if (is("refusing-secondaries") && role !== "leader") return failed("not the leader");
    const id = `${this.#idPrefix}${++this.#requests}`;
    if (op === "read") return await (model === "set" ? this.#readSet(id) : this.#readRegister(id));
    return await this.#write({ id, op: model === "set" ? "add" : op, value, expected });
  }

  #claimsRole(): boolean {
    const { role, hasLease, hasFailedOver } = this.#raft;
    if (is("split-brain") || is("split-brain-timeouts")) return role === "leader";
    if (is("role-never-claimed") && hasFailedOver) return false;
    return hasLease;
  }

  async #readSet(id: string): Promise<Reply> {
    const { state, role, uncommitted } = this.#raft;
    if (is("slow-to-converge")) return ok(state.values(5_000));
    if (is("never-catches-up")) return ok(state.values());
    if (is("dirty-set-reads") && role === "leader")
      return ok([...new Set([...state.values(), ...uncommitted.flatMap((it) => (it.op === "add" ? it.value : []))])]);
    return await this.#read(id, () => state.values());
  }

  async #readRegister(id: string): Promise<Reply> {
    const { state, role, hasLease, uncommitted, disk } = this.#raft;
    if (is("stale-follower-reads") && role === "pre-candidate") return ok(state.register);
    if (is("stale-after-restart") && disk.isRestart && process.uptime() < 5) return ok(this.#atStart.register);
    const dirty = uncommitted.findLast(({ op }) => op === "write");
    if (is("dirty-register-reads") && role === "leader" && !hasLease && dirty) return ok(dirty.value);
    return await this.#read(id, () => state.register);
  }

  async #read(id: string, result: () => unknown): Promise<Reply> {
    const raft = this.#raft;
    raft.reads.set(id, Infinity);
    const isCurrent = await this.#retry(
      (leader) => raft.send(leader, { type: "read", id }),
      () => raft.commit >= (raft.reads.get(id) ?? Infinity),
    );
    raft.reads.delete(id);
    return isCurrent ? ok(result()) : failed("no leader confirmed the read");
  }

  async #write(given: Command): Promise<Reply> {
    const raft = this.#raft;
    const { state, disk } = raft;
    if (is("read-only-after-restart") && disk.isRestart) return failed("the store is read-only");
    const isCompared = is("lost-update") && raft.hasFailedOver && state.register === given.expected;
    const command: Command = isCompared ? { ...given, op: "write" } : given;
    const isLogged = (): boolean => raft.role === "leader" && raft.uncommitted.some(({ id }) => id === command.id);
    let attempts = 0;
    const isDone = await this.#retry(
      (leader) => {
        attempts++;
        raft.send(leader, { type: "propose", command });
      },
      () =>
        state.results.has(command.id) ||
        (is("early-ack") && command.op === "add" && isLogged()) ||
        (is("dropped-retry") && attempts > 1 && isLogged()),
    );
    if (isDone) return state.results.get(command.id) === false ? failed("mismatch") : ok();
    if (attempts === 0) return failed("no leader");
    return { outcome: is("false-failure") ? "failed" : "unknown", error: "not committed in time" };
  }

  /** Resolves with false at the deadline. */
  async #retry(attempt: (leader: string) => void, isDone: () => boolean): Promise<boolean> {
    const endMs = performance.now() + DEADLINE_MS;
    for (let dueMs = 0; performance.now() < endMs; await this.#changed.promise) {
      const { leader } = this.#raft;
      if (leader !== undefined && performance.now() >= dueMs && !isDone()) {
        attempt(leader);
        dueMs = performance.now() + RETRY_MS;
      }
      if (isDone()) return true;
    }
    return false;
  }
}
