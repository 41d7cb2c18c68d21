import type { AllocationView, Ask } from "@steppe/state";
import type { Claimant } from "../claims/claimant.ts";
import type { Room } from "../room.ts";

/** Tests whether one allocation of a group fits on a node, while victims are tentatively freed and restored. */
export class NodeFit {
  readonly #room: Room;
  readonly #ask: Ask;
  readonly #claimant: Claimant;

  constructor(room: Room, ask: Ask, claimant: Claimant) {
    this.#room = room;
    this.#ask = ask;
    this.#claimant = claimant;
  }

  fits(slot: number): boolean {
    return this.#room.fits(slot, this.#ask) && this.#claimant.fits(slot);
  }

  fitsWithout(slot: number, allocations: readonly AllocationView[]): boolean {
    for (const it of allocations) this.free(slot, it);
    const fits = this.fits(slot);
    for (const it of allocations) this.restore(slot, it);
    return fits;
  }

  /** The missing CPU, memory and disk. All are 0 if the node lacks only ports, devices or cores. */
  shortage(slot: number): Omit<Ask, "cores"> {
    return this.#room.shortage(slot, this.#ask);
  }

  free(slot: number, { Ask, Claims }: AllocationView): void {
    this.#room.free(slot, Ask);
    this.#claimant.free(slot, Claims);
  }

  restore(slot: number, { Ask, Claims }: AllocationView): void {
    this.#room.take(slot, Ask);
    this.#claimant.restore(slot, Claims);
  }
}
