import { Namespace } from "@steppe/proto";
import { DigestedMap } from "./digested-map.ts";

export const DEFAULT_NAMESPACE = "default";

/** Namespaces by name. Objects are never changed in place. */
export class NamespaceTable {
  readonly byName: DigestedMap<Namespace> = new DigestedMap(Namespace, [[DEFAULT_NAMESPACE, BUILT_IN]]);

  get(name: string): Namespace | undefined {
    return this.byName.get(name);
  }

  put(namespace: Namespace): void {
    this.byName.set(namespace.Name, namespace);
  }

  remove(name: string): void {
    this.byName.delete(name);
  }

  /** All namespaces except an unmodified built-in one, which snapshots need not store. */
  changed(): Namespace[] {
    return [...this.byName.values()].filter((it) => it !== BUILT_IN);
  }
}

/** The default namespace, which exists before the first log entry. */
const BUILT_IN: Namespace = Object.freeze({
  ...Namespace.create(),
  Name: DEFAULT_NAMESPACE,
  Description: "Default shared namespace",
  CreateIndex: 1,
  ModifyIndex: 1,
});
