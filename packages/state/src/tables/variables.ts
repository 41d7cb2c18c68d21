import { Variable } from "@steppe/proto";
import { variableKey } from "../changes.ts";
import { DigestedMap } from "./digested-map.ts";

/** Variables by namespace and path. Objects are never changed in place. */
export class VariableTable {
  readonly byKey: DigestedMap<Variable> = new DigestedMap(Variable);

  /** Those that somebody holds. */
  readonly locked: Map<string, Variable> = new Map();

  get(namespace: string, path: string): Variable | undefined {
    return this.byKey.get(variableKey(namespace, path));
  }

  put(decoded: Variable): void {
    // Decoded bytes are a view, which would keep all that was read with them for as long as the variable lives.
    const Sealed = decoded.Sealed && { ...decoded.Sealed, Data: new Uint8Array(decoded.Sealed.Data) };
    const variable = { ...decoded, Sealed };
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
