import type { ChangeKeys, Outcome, RootKey, Variable } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, type Step } from "../step.ts";

/**
 * Adds and removes root keys, and stores re-encrypted variables. Never refuses: changes that no longer apply are
 * skipped. The rolling digest is not updated, so that old logs replay unchanged; the table digests cover these writes.
 */
export function changeKeys(state: State, step: Step, { Put, Rekey, Remove, Reseal }: ChangeKeys): Outcome {
  const { rootKeys, variables, indexes } = state;
  const put = (key: RootKey) => {
    const CreateIndex = rootKeys.get(key.KeyID)?.CreateIndex ?? step.index;
    rootKeys.byId.set(key.KeyID, { ...key, CreateIndex, ModifyIndex: step.index });
  };
  for (const key of Put) {
    const { active } = rootKeys;
    if (key.State === "active" && active !== undefined && active.KeyID !== key.KeyID) {
      put({ ...active, State: Rekey ? "rekeying" : "inactive" });
    }
    put(key);
  }
  for (const id of Remove) if (id !== rootKeys.active?.KeyID) rootKeys.byId.delete(id);
  for (const { Namespace, Path, ModifyIndex, Sealed } of Reseal) {
    const variable = variables.get(Namespace, Path);
    if (variable === undefined || variable.ModifyIndex !== ModifyIndex || lacksRootKey(state, { Sealed })) continue;
    variables.put({ ...variable, Items: blanks(Object.keys(variable.Items).length), Sealed });
  }
  if (Put.length + Remove.length > 0) {
    indexes.change("root-keys", step.index);
    step.changes.tables.add("root-keys");
  }
  return done(step);
}

/** Whether the key that encrypted a variable was removed before the write was applied, so that nobody could read it. */
export function lacksRootKey({ logVersion, rootKeys }: State, { Sealed }: Pick<Variable, "Sealed">): boolean {
  return logSupports(logVersion, "rootKeyCheck") && Sealed !== undefined && rootKeys.get(Sealed.KeyID) === undefined;
}

/** Placeholders for the `Items` of an encrypted variable. They preserve only the number of items. */
export function blanks(count: number): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [String(n), ""]));
}
