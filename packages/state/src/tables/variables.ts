import { Variable, VariableVersion } from "@steppe/proto";
import { variableKey } from "../changes.ts";
import { DigestedMap } from "./digested-map.ts";

/** Variables by namespace and path. Objects are never changed in place. */
export class VariableTable {
  readonly byKey: DigestedMap<Variable> = new DigestedMap(Variable);

  /** Those that somebody holds. */
  readonly locked: Map<string, Variable> = new Map();

  /** Of replicated variables. Never removed: a region may come back, or be restored, after any time. */
  readonly versions: DigestedMap<VariableVersion> = new DigestedMap(VariableVersion);

  /** The same by each of their peers. Two regions that agree have the same digest under each other's name. */
  readonly versionsByPeer: Map<string, DigestedMap<VariableVersion>> = new Map();

  version(namespace: string, path: string): VariableVersion | undefined {
    return this.versions.get(variableKey(namespace, path));
  }

  /** It must have all the peers of the version that it replaces. */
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
    this.byKey.set(key, variable);
    if (variable.Lock === undefined) this.locked.delete(key);
    else this.locked.set(key, variable);
  }

  remove({ Namespace, Path }: Variable): void {
    this.byKey.delete(variableKey(Namespace, Path));
    this.locked.delete(variableKey(Namespace, Path));
  }
}
