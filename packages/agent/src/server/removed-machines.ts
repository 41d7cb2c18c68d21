// What the roster's removals mean for a running server.
import { pause } from "@steppe/concurrency";
import type { Removals } from "@steppe/leader";
import type { Roster } from "@steppe/machines";
import type { Clock } from "@steppe/model";
import type { Machine } from "@steppe/proto";
import { departureOf } from "@steppe/rpc";
import type { Membership } from "@steppe/server";

/** Gossip may bring a removed server's record at any time, so the member list is read again and again. */
const LOOK_MS = 500;

export class RemovedMachines implements Removals {
  readonly #roster: Roster;

  constructor(roster: Roster) {
    this.#roster = roster;
  }

  has(id: string): boolean {
    return Boolean(this.#roster.machine(id)?.RemoveTime);
  }

  onRemoval(listener: () => void): () => void {
    return this.#roster.onChange((entry) => {
      if (entry.$case === "Machine" && entry.value.RemoveTime !== 0) listener();
    });
  }

  /** Whether only removed servers have this gRPC address. */
  readonly isGone = (address: string): boolean => this.#unused((it) => it.Addresses?.Grpc).has(address);

  /** Marks the removed servers of all regions as left, as `force-leave` does, until the signal aborts. */
  async keepLeft(membership: Membership, clock: Clock, signal: AbortSignal): Promise<void> {
    do {
      const names = this.#unused(({ Name, Region }) => `${Name}.${Region}`);
      for (const member of membership.all()) {
        if (names.has(member.Name) && departureOf(member) === undefined)
          await membership.forceLeave(member.Name, false);
      }
    } while (await pause(clock, LOOK_MS, signal));
  }

  /** The names or addresses of removed servers, unless a replacement has taken them over. */
  #unused<T>(keyOf: (server: Machine) => T): Set<T> {
    const keys = new Set(this.#roster.servers(undefined, { withRemoved: true }).map(keyOf));
    for (const server of this.#roster.servers()) keys.delete(keyOf(server));
    return keys;
  }
}
