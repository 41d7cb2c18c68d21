import { Variable, VariableVersion } from "@steppe/proto";
import { variableKey } from "../changes.ts";
import { DigestedMap } from "./digested-map.ts";
import { type Indexed, LazyIndexes } from "./lazy-indexes.ts";

/** Variables by namespace and path. Objects are never changed in place. */
export class VariableTable {
  readonly byKey: DigestedMap<Variable> = new DigestedMap(Variable);
  readonly #indexes = new LazyIndexes(this.byKey);
  readonly indexed: Indexed<Variable>["indexed"] = (kind) => this.#indexes.of(kind);

  /** The variables that are currently locked. */
  readonly locked: Map<string, Variable> = new Map();

  /** The versions of replicated variables. Never deleted: a region may return, or be restored, arbitrarily late. */
  readonly versions: DigestedMap<VariableVersion> = new DigestedMap(VariableVersion);

  /** `versions`, indexed by peer region. Two regions that are in sync have equal digests under each other's name. */
  readonly versionsByPeer: Map<string, DigestedMap<VariableVersion>> = new Map();

  version(namespace: string, path: string): VariableVersion | undefined {
    return this.versions.get(variableKey(namespace, path));
  }

  /** `version` must list all peers of the version that it replaces, or `versionsByPeer` would keep stale rows. */
  putVersion(version: VariableVersion): void {
    const key = variableKey(version.Namespace, version.Path);
    this.versions.set(key, version);
    for (const { Region } of version.Peers) {
      const shared = this.versionsByPeer.get(Region) ?? new DigestedMap(VariableVersion);
      this.versionsByPeer.set(Region, shared.set(key, version));
    }
  }

  get(namespace: string, path: string): Variable | undefined {
    return this.byKey.get(variableKey(namespace, path));
  }

  put(variable: Variable): void {
    const key = variableKey(variable.Namespace, variable.Path);
    this.#indexes.replace(this.byKey.get(key), variable);
    this.byKey.set(key, variable);
    if (variable.Lock === undefined) this.locked.delete(key);
    else this.locked.set(key, variable);
  }

  remove({ Namespace, Path }: Variable): void {
    const key = variableKey(Namespace, Path);
    this.#indexes.replace(this.byKey.get(key), undefined);
    this.byKey.delete(key);
    this.locked.delete(key);
  }
}
