import type { Claimant } from "../claims/claimant.ts";
import type { Scorer } from "./scorer.ts";

/** Scores a node by how well its free devices match the tasks' device affinities. */
export class DeviceAffinity implements Scorer {
  readonly name = "devices";
  readonly isSilent = false;
  readonly #claimant: Claimant;

  constructor(claimant: Claimant) {
    this.#claimant = claimant;
  }

  score(slot: number): number {
    return this.#claimant.preference(slot);
  }
}
