// Stands in for the keyring, whose cryptography does not run in virtual time: the same commands, with made-up bytes.

import type { Server } from "@steppe/agent";
import { ChangeKeys, WriteVariable } from "@steppe/proto";
import { blanks } from "@steppe/state";
import type { Life } from "../kernel/life.ts";

const PERIOD_MS = 3000;

/** Writes a first key and then encrypted variables, while this server leads and all members support the keyring. */
export async function writeSecrets({ leadership, directory, opened }: Server, { clock, random }: Life): Promise<void> {
  const { view, proposer } = opened.replica;
  for (;;) {
    await clock.after(PERIOD_MS);
    const members = directory.members(clock.monotonicMs());
    const waits = members.some(({ Status, Tags }) => Status !== "left" && Tags.log_version === "1");
    if (leadership.term === undefined || waits || opened.oldWorkers.running !== undefined) continue;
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
