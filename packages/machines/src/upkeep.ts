// What every joined machine does for as long as its agent runs:
//
// 1. It copies the roster from each server on that roster. So a change needs no leader and no quorum, goes round a broken
//    link, and reaches a partitioned region when it is back.
// 2. It renews its certificate when half of its life is over. A server signs its own. The key stays the same, and
//    servers know a machine by its key, so an expired certificate is renewed like any other.
import { X509Certificate } from "node:crypto";
import { pause } from "@steppe/concurrency";
import { type Clock, type Logger, MILLISECOND, messageOf, SteppeError } from "@steppe/model";
import type { Machine } from "@steppe/proto";
import { connectEnrollment, type EnrollmentClient, hashOfKey, NOT_ON_ROSTER } from "@steppe/rpc";
import type { JoinedMachine } from "./joined-machine.ts";
import type { Receipts } from "./receipts.ts";
import { isServer } from "./roster.ts";

/** How long a pull waits for a change. A server's is short, so that it soon replaces a connection that a partition cut. */
const SERVER_WAIT_MS = 2000;
const NODE_WAIT_MS = 300_000;
const CALL_TIMEOUT_MS = 10_000;
const SERVER_RETRY_MS = 500;
const NODE_RETRY_MS = 3000;
/** The wall clock decides when to renew, and it may jump, so it is read often. */
const LOOK_MS = 2000;

export interface UpkeepDeps {
  readonly machine: JoinedMachine;
  readonly receipts: Receipts;
  /** Called when the certificate's file has been replaced. */
  renewed(): Promise<void>;
  /** Called once, when a server says that this machine was removed. */
  removed(reason: string): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Upkeep {
  readonly #deps: UpkeepDeps;
  #isRemoved = false;

  constructor(deps: UpkeepDeps) {
    this.#deps = deps;
  }

  /** Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { roster, id } = this.#deps.machine;
    const loops = [this.#keepCertificate(signal)];
    const followed = new Map<string, AbortController>();
    while (!signal.aborted) {
      for (const { ID } of roster.servers().filter((it) => it.ID !== id && !followed.has(it.ID))) {
        const removed = new AbortController();
        followed.set(ID, removed);
        loops.push(this.#follow(ID, AbortSignal.any([signal, removed.signal])));
      }
      for (const [serverId, removed] of followed) if (roster.machine(serverId)?.RemoveTime !== 0) removed.abort();
      await roster.untilChange(isServer, signal);
    }
    await Promise.all(loops);
  }

  async #follow(serverId: string, signal: AbortSignal): Promise<void> {
    const { machine, receipts, removed, clock, logger } = this.#deps;
    const { roster } = machine;
    const isNode = machine.self.Role !== "server";
    const WaitMs = isNode ? NODE_WAIT_MS : SERVER_WAIT_MS;
    const server = () => roster.machine(serverId) as Machine;
    let Cursor = "";
    let isLogged = false;
    while (!signal.aborted) {
      try {
        await this.#withServer(server(), async (client) => {
          for (;;) {
            const request = { Cursor, WaitMs, Self: isNode ? undefined : machine.self };
            const response = await client.pull(request, { signal, timeoutMs: WaitMs + CALL_TIMEOUT_MS });
            signal.throwIfAborted();
            roster.add(response.Entries.flatMap(({ Kind }) => Kind ?? []));
            [Cursor, isLogged] = [response.Cursor, false];
          }
        });
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof SteppeError && error.code === "permission-denied") {
          // If this server has removed itself, the refusal is the other's receipt.
          receipts.note(serverId, roster.sequence);
          if (!this.#isRemoved) removed(error.message);
          this.#isRemoved = true;
          return;
        }
        const fields = { server: `${server().Name}.${server().Region}`, reason: messageOf(error) };
        logger[isLogged ? "debug" : "warn"](fields, "cannot copy the roster from a server; trying again");
        isLogged = true;
        await pause(clock, isNode ? NODE_RETRY_MS : SERVER_RETRY_MS, signal);
      }
    }
  }

  async #keepCertificate(signal: AbortSignal): Promise<void> {
    const { machine, renewed, clock, logger } = this.#deps;
    const halfLifeMs = machine.roster.installation.CertificateTTL / MILLISECOND / 2;
    let inUse: X509Certificate | undefined;
    let failure = "";
    do {
      try {
        // What a repeat of `steppe init` or `steppe join` has added.
        machine.roster.refresh();
        inUse ??= new X509Certificate(machine.folder.material().cert);
        const nowMs = clock.wallNs() / MILLISECOND;
        if (+inUse.validFromDate <= nowMs && nowMs < +inUse.validToDate - halfLifeMs) continue;
        await this.#renew(signal);
        await renewed();
        [inUse, failure] = [undefined, ""];
      } catch (error) {
        const reason = messageOf(error);
        if (!signal.aborted && reason !== failure)
          logger.warn({ reason }, "cannot renew the certificate; trying again");
        failure = reason;
      }
    } while (await pause(clock, LOOK_MS, signal));
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { machine } = this.#deps;
    if (machine.self.Role === "server") return await machine.certifySelf();
    const reasons: string[] = [];
    for (const server of machine.roster.servers()) {
      const call = { signal, timeoutMs: CALL_TIMEOUT_MS };
      const response = await this.#withServer(server, (client) => client.renew({}, call)).catch(
        (error: unknown) => void reasons.push(`${server.Name}: ${messageOf(error)}`),
      );
      if (response !== undefined) return machine.folder.write(machine.folder.certFile, response.Certificate);
    }
    throw new Error(reasons.join("; "));
  }

  async #withServer<T>(server: Machine, work: (client: EnrollmentClient) => Promise<T>): Promise<T> {
    const client = connectEnrollment(server.Addresses?.Grpc ?? "", this.#deps.machine.folder.material(), (it) =>
      hashOfKey(it.publicKey) === server.KeyHash ? undefined : new Error(`the machine at its address ${NOT_ON_ROSTER}`),
    );
    return await work(client).finally(() => client.close());
  }
}
