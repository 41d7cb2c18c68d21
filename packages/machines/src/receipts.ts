// How far each of the other servers has copied this server's roster, so that a change can wait until they have it.
import { EventEmitter, once } from "node:events";
import { timer } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { Machine } from "@steppe/proto";
import type { JoinedMachine } from "./joined-machine.ts";

/** A server that can be reached confirms within a round trip. */
const CONFIRM_MS = 3000;

export class Receipts {
  readonly #machine: JoinedMachine;
  readonly #clock: Clock;
  readonly #copied = new Map<string, number>();
  readonly #events = new EventEmitter().setMaxListeners(0);

  constructor(machine: JoinedMachine, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
  }

  note(serverId: string, sequence: number): void {
    this.#copied.set(serverId, sequence);
    this.#events.emit("receipt");
  }

  /** Waits briefly until the `servers` have all changes so far. Resolves with those that have not confirmed them. */
  async unconfirmed(servers: readonly Machine[] = this.#machine.roster.servers()): Promise<Machine[]> {
    const { sequence } = this.#machine.roster;
    const behind = () => servers.filter(({ ID }) => ID !== this.#machine.id && (this.#copied.get(ID) ?? 0) < sequence);
    let isLate = false;
    const stop = timer(this.#clock, CONFIRM_MS, () => {
      isLate = true;
      this.#events.emit("receipt");
    });
    while (!isLate && behind().length > 0) await once(this.#events, "receipt");
    stop();
    return behind();
  }
}
