// The data of the primary, and of the follower's copy.
import type { TransactionStep } from "../../../../packages/chaos/src/schema/scenario.ts";

export type Change = readonly ["add" | "drop" | "write", string] | readonly ["append", string, string];

export interface Request {
  readonly model: "set" | "register" | "list-append";
  readonly op: "read" | "write" | "transaction";
  readonly value?: string;
  readonly steps?: readonly TransactionStep[];
}

export class Data {
  readonly set = new Set<string>();
  readonly lists = new Map<string, readonly string[]>();
  register: string | null = null;

  apply(changes: readonly Change[]): void {
    for (const change of changes) {
      if (change[0] === "append") this.lists.set(change[1], [...(this.lists.get(change[1]) ?? []), change[2]]);
      else if (change[0] === "add") this.set.add(change[1]);
      else if (change[0] === "drop") this.set.delete(change[1]);
      else this.register = change[1];
    }
  }
}
