// A server's side of the Enrollment service. It needs the region's log only where two servers must not both say yes.
import { randomUUID } from "node:crypto";
import { timer } from "@steppe/concurrency";
import { type Clock, type Logger, SteppeError } from "@steppe/model";
import {
  type JoinRequest,
  JoinResponse,
  type JoinToken,
  type Machine,
  type PullRequest,
  type PullResponse,
  type RenewRequest,
  type RenewResponse,
} from "@steppe/proto";
import { type EnrollmentCall, type EnrollmentService, hashOfKey, NOT_ON_ROSTER } from "@steppe/rpc";
import { checkToken, newMachine, removedError, spentError } from "./admission.ts";
import { hashOfSecret } from "./join-token.ts";
import type { JoinedMachine } from "./joined-machine.ts";
import type { Entry } from "./merge.ts";
import type { Receipts } from "./receipts.ts";
import { machineEntry, machineIdOf, tokenEntry } from "./roster.ts";

const WAIT_MAX_MS = 600_000;

/** Both reject with `no-quorum` while the region takes no writes. */
export interface EnrollerLog {
  /** Whether `claimant` is the first to claim `name` in this region. It may ask again. */
  claim(name: string, claimant: string, signal: AbortSignal): Promise<boolean>;
  /** Creates a global management token, once for each `requestId`, and resolves with its secret. */
  createAclToken(name: string, requestId: string, signal: AbortSignal): Promise<string>;
}

export interface EnrollerDeps {
  readonly machine: JoinedMachine;
  readonly receipts: Receipts;
  readonly log: EnrollerLog;
  readonly authoritativeRegion: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Enroller implements EnrollmentService {
  readonly #deps: EnrollerDeps;
  /** Cursors of an earlier process do not count, since the file may have come from a backup. */
  readonly #run = randomUUID();

  constructor(deps: EnrollerDeps) {
    this.#deps = deps;
  }

  async join(request: JoinRequest, { publicKey, signal }: EnrollmentCall): Promise<JoinResponse> {
    const { machine, receipts, log, logger } = this.#deps;
    const { roster } = machine;
    roster.refresh();
    const keyHash = hashOfKey(publicKey);
    const id = machineIdOf(keyHash);
    if (request.Role === "operator") {
      roster.add([await this.#use(this.#token(request, id), id, signal)]);
      const [AclToken] = await Promise.all([log.createAclToken(request.Name, id, signal), receipts.unconfirmed()]);
      logger.info({ name: request.Name }, "an operator has logged in with a join token");
      return JoinResponse.create({ AclToken, Entries: wire(roster.servers(machine.self.Region).map(machineEntry)) });
    }
    // A machine that is on the roster repeats its join, perhaps with a token that has ended since.
    if (roster.machine(id) === undefined) await this.#admit(request, keyHash, signal);
    const member = this.#member(publicKey);
    if (member.Role !== request.Role) throw new SteppeError("invalid", `this machine has joined as a ${member.Role}`);
    const signer = await machine.signer();
    const isOneOfUs = member.Role === "server";
    const servers = roster.servers(isOneOfUs ? undefined : member.Region).filter(({ ID }) => ID !== id);
    // The machine must still be known if this server is lost now.
    await receipts.unconfirmed(servers);
    return JoinResponse.create({
      Certificate: await signer.sign(member, publicKey),
      AuthorityKey: isOneOfUs ? signer.authorityKey : "",
      Entries: wire([{ $case: "Installation", value: roster.installation }, ...[member, ...servers].map(machineEntry)]),
    });
  }

  async renew(_: RenewRequest, { publicKey }: EnrollmentCall): Promise<RenewResponse> {
    const signer = await this.#deps.machine.signer();
    return { Certificate: await signer.sign(this.#member(publicKey), publicKey) };
  }

  async pull({ Cursor, WaitMs, Self }: PullRequest, { publicKey, signal }: EnrollmentCall): Promise<PullResponse> {
    const { machine, receipts, clock } = this.#deps;
    const { roster } = machine;
    const caller = this.#member(publicKey);
    const [run, sequence] = Cursor.split(" ");
    const after = run === this.#run ? Number(sequence) : 0;
    const isNode = caller.Role !== "server";
    if (!isNode) {
      receipts.note(caller.ID, after);
      if (Self !== undefined && Self.Version > caller.Version) {
        const { Addresses, CreatesLog, Version } = Self;
        roster.add([machineEntry({ ...caller, Addresses, CreatesLog, Version })]);
      }
    }
    const changes = () => (isNode ? this.#serversOf(caller.Region) : roster.since(after));
    if (changes().sequence === after) {
      const matters = (entry: Entry) =>
        !isNode || (entry.$case === "Machine" && (entry.value.Role === "server" || entry.value.ID === caller.ID));
      const late = new AbortController();
      const stop = timer(clock, Math.min(WaitMs, WAIT_MAX_MS), () => late.abort());
      await roster.untilChange(matters, AbortSignal.any([late.signal, signal]));
      stop();
      this.#member(publicKey);
    }
    const found = changes();
    return { Entries: wire(found.entries), Cursor: `${this.#run} ${found.sequence}` };
  }

  /** All servers that a region has had, with a number that grows whenever one of them changes. */
  #serversOf(region: string): { readonly entries: Entry[]; readonly sequence: number } {
    const servers = this.#deps.machine.roster.servers(region, { withRemoved: true });
    const sequence = servers.reduce((sum, it) => sum + 1 + it.Version + Math.sign(it.RemoveTime), 0);
    return { entries: servers.map(machineEntry), sequence };
  }

  async #admit(request: JoinRequest, keyHash: string, signal: AbortSignal): Promise<void> {
    const { machine, log, authoritativeRegion, clock, logger } = this.#deps;
    const { roster } = machine;
    const id = machineIdOf(keyHash);
    const decide = () => newMachine(request, this.#token(request, id), { keyHash, nowNs: clock.wallNs() }, roster);
    const { CreatesLog, Region } = decide();
    if (CreatesLog) {
      // One log must see all claims. The exception is for the authoritative region itself, after its loss.
      if (![machine.self.Region, Region].includes(authoritativeRegion))
        throw new SteppeError(
          "invalid",
          `the first server of ${Region} needs a token of region ${authoritativeRegion}`,
        );
      // A region whose servers were all removed can begin again.
      const name = `region ${Region} ${roster.servers(Region, { withRemoved: true }).length}`;
      if (!(await log.claim(name, id, signal)))
        throw new SteppeError("no-quorum", `another machine is becoming the first server of ${Region}`);
    }
    const used = await this.#use(this.#token(request, id), id, signal);
    // The roster may have changed during those waits.
    const admitted = decide();
    roster.add([used, machineEntry(admitted)]);
    logger.info({ machine: `${admitted.Name}.${Region}`, role: admitted.Role, id }, "a machine has joined");
  }

  #token({ Secret, Role }: JoinRequest, callerId: string): JoinToken {
    const { machine, clock } = this.#deps;
    const token = machine.roster.token(hashOfSecret(Secret));
    checkToken(token, { role: Role, region: machine.self.Region, callerId }, clock.wallNs());
    return token;
  }

  /** Takes one of the token's uses through the log, which two servers cannot both do. Resolves with its new entry. */
  async #use(token: JoinToken, callerId: string, signal: AbortSignal): Promise<Entry> {
    if (token.Uses === 0 || token.UsedBy.includes(callerId)) return tokenEntry(token);
    for (let use = token.UsedBy.length; use < token.Uses; use++) {
      if (await this.#deps.log.claim(`token ${token.Hash} ${use}`, callerId, signal))
        return tokenEntry({ ...token, UsedBy: [callerId] });
    }
    throw spentError(token);
  }

  #member(publicKey: EnrollmentCall["publicKey"]): Machine {
    const { roster } = this.#deps.machine;
    const keyHash = hashOfKey(publicKey);
    const member = roster.member(keyHash);
    if (member !== undefined) return member;
    const removed = roster.machine(machineIdOf(keyHash));
    throw removed ? removedError(removed) : new SteppeError("unauthenticated", `this machine ${NOT_ON_ROSTER}`);
  }
}

function wire(entries: readonly Entry[]): PullResponse["Entries"] {
  return entries.map((Kind) => ({ Kind }));
}
