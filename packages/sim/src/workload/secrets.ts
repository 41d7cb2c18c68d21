// Stands in for the keyring, whose cryptography does not run in virtual time: the same commands, with made-up bytes.

import type { Server } from "@steppe/agent";
import { ChangeKeys, WriteVariable } from "@steppe/proto";
import { blanks } from "@steppe/state";
import type { Life } from "../kernel/life.ts";

const PERIOD_MS = 3000;

/** Writes a first key and then encrypted variables, while this server leads. */
export async function writeSecrets({ leadership, opened }: Server, { clock, random }: Life): Promise<void> {
  const { view, proposer } = opened.replica;
  for (;;) {
    await clock.after(PERIOD_MS);
    if (leadership.term === undefined) continue;
    const KeyID = view.rootKeys.active?.KeyID ?? "";
    const Keys = ChangeKeys.create({ Put: [{ KeyID: random.id(), State: "active" }] });
    const Sealed = { KeyID, Data: random.bytes(16) };
    const value = WriteVariable.create({ Variable: { Namespace: "default", Path: "db", Items: blanks(1), Sealed } });
    await proposer
      .propose(KeyID === "" ? { $case: "Barrier", value: { Keys } } : { $case: "WriteVariable", value })
      // The outcome does not matter: all replicas must agree whether or not the write took effect.
      .catch(() => undefined);
  }
}
