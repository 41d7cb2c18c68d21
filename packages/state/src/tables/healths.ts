import type { AllocDeploymentStatus } from "@steppe/proto";

/** An allocation's deployment status without the timestamp, so that it can be shared. Never changed in place. */
export type Health = Readonly<Omit<AllocDeploymentStatus, "Timestamp">>;

/** Interns consecutive equal `Health` values. Most of the values in one command are equal. */
export class Healths {
  #last: Health | undefined = undefined;

  of({ Healthy, Canary, ModifyIndex }: Health): Health {
    const last = this.#last;
    if (last?.ModifyIndex === ModifyIndex && last.Healthy === Healthy && last.Canary === Canary) return last;
    const health: Health = { Healthy, Canary, ModifyIndex };
    this.#last = health;
    return health;
  }
}
