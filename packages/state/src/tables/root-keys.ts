import { RootKey } from "@steppe/proto";
import { DigestedMap } from "./digested-map.ts";

/** The region's keys, by ID. Objects are never changed in place. */
export class RootKeyTable {
  readonly byId: DigestedMap<RootKey> = new DigestedMap(RootKey);

  /** The key currently used for encryption and signing; undefined until the first key exists. */
  get active(): RootKey | undefined {
    return [...this.byId.values()].find(({ State }) => State === "active");
  }

  get(id: string): RootKey | undefined {
    return this.byId.get(id);
  }
}
