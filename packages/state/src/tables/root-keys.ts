import { RootKey } from "@steppe/proto";
import { DigestedMap } from "./digested-map.ts";

/** The region's keys, by ID. Objects are never changed in place. */
export class RootKeyTable {
  readonly byId: DigestedMap<RootKey> = new DigestedMap(RootKey);

  /** What is encrypted and signed by now; undefined until there is a first key. */
  get active(): RootKey | undefined {
    return [...this.byId.values()].find(({ State }) => State === "active");
  }

  get(id: string): RootKey | undefined {
    return this.byId.get(id);
  }
}
